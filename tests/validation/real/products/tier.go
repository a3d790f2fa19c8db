// A tier for measure.py: "tier ADDRESS URL" calls the URL, and "tier ADDRESS" works in one of four slots.
// Both pass the request's context on.
package main

import (
	"log"
	"math/rand"
	"net/http"
	"os"
	"time"
)

var slots = make(chan struct{}, 4)

func forward(w http.ResponseWriter, r *http.Request) {
	request, _ := http.NewRequestWithContext(r.Context(), "GET", os.Args[2], nil)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	response.Body.Close()
	w.WriteHeader(response.StatusCode)
}

func work(w http.ResponseWriter, r *http.Request) {
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-r.Context().Done():
		return
	}
	var duration time.Duration // a gamma distribution with a mean of 100 ms and the shape 4
	for range 4 {
		duration += time.Duration(rand.ExpFloat64() * float64(25*time.Millisecond))
	}
	select {
	case <-time.After(duration):
	case <-r.Context().Done():
	}
}

func main() {
	handler := work
	if len(os.Args) > 2 {
		handler = forward
	}
	log.Fatal(http.ListenAndServe(os.Args[1], http.HandlerFunc(handler)))
}
