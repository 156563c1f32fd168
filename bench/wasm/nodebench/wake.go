// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"oarsman.dev/tests/measure"
)

// timeRequest returns the milliseconds from opening a connection to receiving the pod's response headers.
func (n *node) timeRequest(name string) (float64, error) {
	var o struct{ Status struct{ PodIP string } }
	json.Unmarshal(n.server.get(podsPath+name), &o)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}
	begin := time.Now()
	response, err := client.Get("http://" + o.Status.PodIP + ":8080/")
	if err != nil {
		return 0, err
	}
	took := measure.Milliseconds(begin, time.Now())
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("%s responded with %s", name, response.Status)
	}
	return took, nil
}

// measureWaking sends two requests to each of up to 50 sleeping pods. The first request wakes the pod.
func (n *node) measureWaking(names []string) error {
	var asleep, awake []float64
	for _, name := range names[:min(len(names), 50)] {
		for _, samples := range []*[]float64{&asleep, &awake} {
			took, err := n.timeRequest(name)
			if err != nil {
				return err
			}
			*samples = append(*samples, took)
		}
		time.Sleep(50 * time.Millisecond)
	}
	row("connection -> response, asleep, ms", asleep, budget{most: measure.DistributionOf(awake).P50 + 10})
	row("connection -> response, awake, ms", awake, budget{})
	return nil
}
