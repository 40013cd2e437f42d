// Command benchmarks runs redsync, Holdfast's client or bare HTTP calls. SubprocessPairLoop describes its input and output.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-redsync/redsync/v4"
	pools "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	holdfast "github.com/holdfast-dev/holdfast/clients/go"
	"github.com/redis/go-redis/v9"
)

// A pair acquires and releases a key.
type pair func(key string)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func noWork[Lease any](context.Context, Lease) error { return nil }

func expect(isExpected bool, result any) {
	if !isExpected {
		log.Fatal("unexpected result: ", result)
	}
}

// clientPairs returns the calls of Holdfast's client, by their names in the enum ClientVariant.
func clientPairs() map[string]pair {
	ctx, client := context.Background(), holdfast.New()
	return map[string]pair{
		"CLIENT": func(key string) { must(client.WithKey(ctx, "benchmark", key, noWork)) },
		"CLIENT_KEYS": func(key string) {
			must(client.WithKeys(ctx, "benchmark", []string{key + "a", key + "b", key + "c", key + "d"}, noWork))
		},
		"CLIENT_ONCE": func(key string) {
			hasRun, err := client.Once(ctx, "benchmark", key+"-"+strconv.FormatInt(time.Now().UnixNano(), 10), time.Second, noWork)
			expect(hasRun && err == nil, err)
		},
		"CLIENT_LAST_SLOT": func(string) { must(client.TryWithKey(ctx, "semaphore", "nearly-full", noWork)) },
		"CLIENT_REFUSAL": func(string) {
			err := client.TryWithKey(ctx, "semaphore", "full", noWork)
			expect(errors.Is(err, holdfast.ErrHeld), err)
		},
	}
}

func bareHTTP() pair {
	url, client := os.Getenv("HOLDFAST_URL"), http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 128}}
	send := func(method, path, body string) []byte {
		request, err := http.NewRequest(method, url+path, strings.NewReader(body))
		must(err)
		response, err := client.Do(request)
		must(err)
		defer response.Body.Close()
		text, err := io.ReadAll(response.Body)
		must(err)
		if response.StatusCode >= 300 {
			must(errors.New(string(text)))
		}
		return text
	}
	return func(key string) {
		var lease struct{ LeaseID string }
		must(json.Unmarshal(send(http.MethodPost, "/v1/locks/benchmark/keys/"+key+"/acquire", "{}"), &lease))
		send(http.MethodDelete, "/v1/leases/"+lease.LeaseID, "")
	}
}

func library() pair {
	var nodes []pools.Pool
	for _, port := range os.Args[2:] {
		nodes = append(nodes, goredis.NewPool(redis.NewClient(&redis.Options{Addr: "127.0.0.1:" + port, PoolSize: 64})))
	}
	locks := redsync.New(nodes...)
	return func(key string) {
		mutex := locks.NewMutex(key, redsync.WithExpiry(30*time.Second))
		must(mutex.Lock())
		_, err := mutex.Unlock()
		must(err)
	}
}

func (p pair) latencies(key string, end time.Time) (nanos []int64) {
	for start := time.Now(); start.Before(end); start = time.Now() {
		p(key)
		nanos = append(nanos, int64(time.Since(start)))
	}
	return nanos
}

func (p pair) throughput(key string, callers int, end time.Time) []int64 {
	var pairs atomic.Int64
	var all sync.WaitGroup
	start := time.Now()
	all.Add(callers)
	for caller := range callers {
		go func() {
			defer all.Done()
			pairs.Add(int64(len(p.latencies(key+strconv.Itoa(caller), end))))
		}()
	}
	all.Wait()
	return []int64{pairs.Load(), int64(time.Since(start))}
}

func main() {
	pairs := clientPairs()
	pairs["BARE_HTTP"], pairs["LIBRARY"] = bareHTTP(), library()
	p := pairs[os.Args[1]]
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		millis, _ := strconv.Atoi(words[len(words)-1])
		end := time.Now().Add(time.Duration(millis) * time.Millisecond)
		if words[0] == "latency" {
			must(json.NewEncoder(os.Stdout).Encode(p.latencies(words[1], end)))
		} else {
			callers, _ := strconv.Atoi(words[2])
			must(json.NewEncoder(os.Stdout).Encode(p.throughput(words[1], callers, end)))
		}
	}
}
