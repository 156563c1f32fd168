// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"oarsman.dev/tests/measure"
)

// ask is how long a new connection takes to the head of the pod's answer, in milliseconds.
func (n *node) ask(name string) (float64, error) {
	var o struct{ Status struct{ PodIP string } }
	json.Unmarshal(n.server.get(podsPath+name), &o)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}
	begin := time.Now()
	answer, err := client.Get("http://" + o.Status.PodIP + ":8080/")
	if err != nil {
		return 0, err
	}
	took := measure.Milliseconds(begin, time.Now())
	answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("%s answers %s", name, answer.Status)
	}
	return took, nil
}

// measureWaking asks some of these sleeping pods twice.
func (n *node) measureWaking(names []string) error {
	var asleep, awake []float64
	for _, name := range names[:min(len(names), 50)] {
		for _, samples := range []*[]float64{&asleep, &awake} {
			took, err := n.ask(name)
			if err != nil {
				return err
			}
			*samples = append(*samples, took)
		}
		time.Sleep(50 * time.Millisecond)
	}
	row("connection -> answer, asleep, ms", asleep, budget{most: measure.DistributionOf(awake).P50 + 10})
	row("connection -> answer, awake, ms", awake, budget{})
	return nil
}
