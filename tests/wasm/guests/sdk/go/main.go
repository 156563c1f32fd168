// SPDX-License-Identifier: Apache-2.0

// A core module of Go's own toolchain: it waits a moment, and prints its arguments and a variable.
package main

import (
	"fmt"
	"os"
	"time"
)

func main() {
	time.Sleep(time.Millisecond)
	fmt.Println(os.Getenv("GREETING"), os.Args[1:])
}
