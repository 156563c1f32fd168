module guest

go 1.21

require github.com/fermyon/spin/sdk/go/v2 v2.2.0
