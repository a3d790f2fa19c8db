// A Go service for the lab: a server that may register itself, or a caller that sends open-loop requests.
package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

var (
	serve    = flag.String("serve", "", "the address to serve at; without it, the program is a caller")
	size     = flag.Int("size", 800, "bytes in a response")
	useTLS   = flag.Bool("tls", false, "")
	to       = flag.String("to", "", "fixed addresses of servers")
	timeout  = flag.Duration("timeout", 500*time.Millisecond, "of an attempt")
	idle     = flag.Int("idle", 2, "idle connections that are kept")
	redial   = flag.Bool("redial", false, "try the next server if a dial fails")
	consul   = flag.Bool("consul", false, "find servers through the local agent")
	checkTTL = flag.Duration("check-ttl", 0, "report to the TTL check of the local agent")
	etcd     = flag.String("etcd", "", "endpoints of etcd")
	lease    = flag.Int64("lease", 10, "seconds")
	ping     = flag.Duration("ping", 0, "gRPC keepalive of the etcd client")

	servers atomic.Value
)

const agent, prefix, etcdTimeout = "http://127.0.0.1:8500/v1", "/api/", 5 * time.Second

func etcdClient() *clientv3.Client {
	config := clientv3.Config{Endpoints: strings.Split(*etcd, ","), DialKeepAliveTime: *ping}
	if *ping > 0 {
		config.DialKeepAliveTimeout = 6 * time.Second
	}
	client, err := clientv3.New(config)
	if err != nil {
		panic(err)
	}
	time.Sleep(time.Second) // connect to all members, so that streams are spread over them
	return client
}

func holdLease(client *clientv3.Client) {
	ctx, cancel := context.WithTimeout(context.Background(), etcdTimeout)
	defer cancel()
	granted, err := client.Grant(ctx, *lease)
	if err != nil {
		return
	}
	if _, err = client.Put(ctx, prefix+*serve, "", clientv3.WithLease(granted.ID)); err != nil {
		return
	}
	if renewals, err := client.KeepAlive(context.Background(), granted.ID); err == nil {
		for range renewals {
		}
	}
}

func watchEtcd(client *clientv3.Client) {
	ctx, cancel := context.WithTimeout(context.Background(), etcdTimeout)
	defer cancel()
	listing, err := client.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return
	}
	listed := map[string]bool{}
	publish := func() {
		addresses := []string{}
		for key, isListed := range listed {
			if isListed {
				addresses = append(addresses, strings.TrimPrefix(key, prefix))
			}
		}
		sort.Strings(addresses)
		servers.Store(addresses)
	}
	for _, entry := range listing.Kvs {
		listed[string(entry.Key)] = true
	}
	publish()
	since := clientv3.WithRev(listing.Header.Revision + 1)
	for response := range client.Watch(context.Background(), prefix, clientv3.WithPrefix(), since) {
		for _, event := range response.Events {
			listed[string(event.Kv.Key)] = event.Type == clientv3.EventTypePut
		}
		publish()
	}
}

// watchConsul makes blocking queries. After errors it pauses as `consul watch` does, and keeps its list.
func watchConsul() {
	for index, failures := "0", 0; ; {
		response, err := http.Get(agent + "/health/service/api?passing&index=" + index)
		var entries []struct{ Node struct{ Address string } }
		if err == nil {
			err = json.NewDecoder(response.Body).Decode(&entries)
			response.Body.Close()
		}
		if err != nil {
			index, failures = "0", failures+1
			time.Sleep(min(time.Duration(5*failures*failures)*time.Second, 3*time.Minute))
			continue
		}
		index, failures = response.Header.Get("X-Consul-Index"), 0
		addresses := []string{}
		for _, entry := range entries {
			addresses = append(addresses, entry.Node.Address+":80")
		}
		servers.Store(addresses)
	}
}

func repeat(pause time.Duration, action func()) {
	for {
		action()
		time.Sleep(pause)
	}
}

func runServer() {
	if *etcd != "" {
		client := etcdClient()
		go repeat(time.Second, func() { holdLease(client) })
	}
	if *checkTTL > 0 {
		go repeat(*checkTTL*2/3, func() {
			report, _ := http.NewRequest("PUT", agent+"/agent/check/pass/service:api", nil)
			if response, err := http.DefaultClient.Do(report); err == nil {
				response.Body.Close()
			}
		})
	}
	body := make([]byte, *size)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		time.Sleep(20 * time.Millisecond)
		w.Write(body)
	}))
	server.Listener, _ = net.Listen("tcp", *serve)
	if *useTLS {
		server.StartTLS()
	} else {
		server.Start()
	}
	select {}
}

func call(transport *http.Transport, address string) error {
	ctx, cancel := context.WithTimeout(context.Background(), *timeout)
	defer cancel()
	scheme := map[bool]string{false: "http://", true: "https://"}[*useTLS]
	request, _ := http.NewRequestWithContext(ctx, "GET", scheme+address, nil)
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if _, err = io.Copy(io.Discard, response.Body); err == nil && response.StatusCode != 200 {
		return errors.New(response.Status)
	}
	return err
}

// runCaller reads the time zero and the start times of requests. It writes the start, latency and success of each.
func runCaller() {
	servers.Store(strings.Fields(*to))
	if *consul {
		go watchConsul()
	} else if *etcd != "" {
		client := etcdClient()
		go repeat(time.Second, func() { watchEtcd(client) })
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.Proxy, transport.MaxIdleConnsPerHost, transport.DisableKeepAlives = nil, *idle, *idle == 0
	transport.TLSClientConfig = &tls.Config{InsecureSkipVerify: true} // the lab's own test certificate
	fmt.Println("ready")
	var plan struct {
		Zero   float64
		Starts []float64
	}
	json.NewDecoder(os.Stdin).Decode(&plan)
	zero := time.Unix(0, int64(plan.Zero*1e9))
	rows, pending := make([][]any, len(plan.Starts)), sync.WaitGroup{}
	for number, start := range plan.Starts {
		time.Sleep(time.Until(zero.Add(time.Duration(start * 1e9))))
		pending.Add(1)
		go func(number int, start float64) {
			defer pending.Done()
			err, known := errors.New("no server"), servers.Load().([]string)
			if len(known) > 0 {
				err = call(transport, known[number%len(known)])
			}
			if failure := new(net.OpError); *redial && errors.As(err, &failure) && failure.Op == "dial" {
				err = call(transport, known[(number+1)%len(known)])
			}
			rows[number] = []any{start, time.Since(zero).Seconds() - start, err == nil}
		}(number, start)
	}
	pending.Wait()
	json.NewEncoder(os.Stdout).Encode(rows)
}

func main() {
	flag.Parse()
	if *serve != "" {
		runServer()
	}
	runCaller()
}
