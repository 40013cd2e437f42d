openapi: 3.1.0
info:
  title: Holdfast sidecar
  version: v1
  summary: Does this pod hold the lock, with which fencing token, and for how long?
  description: |
    The sidecar serves this API to the containers of its own pod, on 127.0.0.1 only. You need it if your language has no client. To do some
    work only while your pod holds the lock `payments`, note the time on your monotonic clock, and then send this request:

    ```sh
    curl http://127.0.0.1:4040/v1/locks/payments
    ```

    In the pod that holds the lock, the response has `"held": true`, a `fencingToken`, and `validForMs`. You may work until `validForMs` has
    passed, counted from the time that you noted. Check that deadline before each guarded action, send `fencingToken` with each write to your
    database, and repeat the request before the deadline. In the other pods, the response has `"held": false`, and `holder` names the holder.

    ## Validity

    `validForMs` is the validity: no other pod holds the lock before this time has passed, even in a hand-over or a failover. The sidecar computes
    the validity at the moment when it writes the response, so it never reports an expired lock as held, even if it cannot reach the Redis nodes.

    Only your application can cut the validity short: it calls `resign` with the token, releases a key, or exits because its pod terminates.
    If it exits, the next holder waits at least for the rest of the validity or for the lock's `lockDelay`, whichever is shorter. This wait protects
    a database query that is still running after your process has exited.

    ## When the sidecar restarts

    If only the sidecar restarts, after a crash or for an upgrade, your connections close, and new ones are refused for a moment. Every
    `validForMs` that you have received remains valid, so keep working until it has passed, and repeat your call. The new sidecar process resumes
    the leases before it sends its first response:

    - Locks, shards and keys keep their `fencingToken`. Keys also keep their `leaseId`, deadline, `requestId` and Dapr's `lockOwner`.
    - A lease is not resumed if it has expired meanwhile, if the sidecar could not save it, or if the application has changed the file in which the sidecar saves its leases.
    - You lose a key that you acquired with `hold`, because the restart closes its stream. The new sidecar process releases the key when the last `validForMs` has certainly passed.
    - If you acquired a key with `autoRenew` less than 5 seconds before the restart, and have not used its `leaseId` yet, the sidecar cannot know
      whether you got the response. Use the `leaseId` or repeat the `requestId` within one `leaseDuration` after the restart, or the key is released.
    - The new sidecar process does not remember calls that were waiting, or the `requestId` of a lease that had already ended.

    ## Connections

    At most 2000 connections can be open at once. To make room for a new one, the sidecar closes the oldest connection that is idle or has an
    unfinished request. It never closes a connection whose call is running, waiting or streaming. If all connections have such a call, the sidecar closes
    the new connection. The sidecar also closes any connection that has been idle for two minutes.

    Two more limits make the sidecar close a connection:

    | limit | connection that is closed | status |
    |---|---|---|
    | A request must arrive completely within 10 seconds of its first byte. | the connection of the slow request | 408 |
    | Unfinished requests and unread responses may use 3 MiB of memory together. | the oldest connection that has an unfinished request or an unread response | 503 |

    The sidecar sends this status before it closes the connection, but only if it was waiting for the request's body. If you receive the status,
    the call has not run, so you can send it again.

    ## Requests and responses

    In a request, you may also write a boolean as `True`, `TRUE` or `1`, and a whole number as `7.0` or `"7"`. The body `null` counts as no body.
    Parse every integer as a 64-bit number, because fencing tokens do not fit into 32 bits. Tokens are below 2^53, so a double holds them exactly.
    Ignore fields of a response that you do not know, because a newer sidecar may add some.

    If you copy a pod with `kubectl debug`, the copy acquires no locks. The copy's sidecar responds to each call about a lock, a key or a lease with status 503, and
    the response explains why.
servers:
  - url: http://127.0.0.1:4040
tags:
  - name: locks
    description: |
      The sidecar tries to acquire locks of mode Leader by itself, without a request from you. It acquires shards only while you *poll*, which means
      that you regularly request the lock's state.

      A request applies to the whole pod, unless it has the header `Holdfast-Worker`. With that header it applies to one *worker*, such as one
      process of a web server. A *term* is the time for which one holder has the lock with one fencing token. The sidecar assigns each term and each shard
      to one worker, and the pod's other workers wait as standbys. A worker follows these steps:

      1. It opens `/events` as its dedicated connection, and opens that connection again if the sidecar closes it.
      2. It polls the lock's state at once, after each event, and when `pollAfterMs` has passed. Only a poll gives the worker validity. If a response took longer than `pollAfterMs`, the worker polls once more before it starts its work.
      3. While it works in a term, it sends that term's fencing token in the header `Holdfast-Tokens` of each poll. When the work has stopped, it calls `resign` with the token.
      4. It closes its connection only after its work has stopped. If its process exits normally but cannot resign, it first sends a line break (CRLF) on that connection, so that the exit does not count as a crash.

      | if a worker | then |
      |---|---|
      | stops polling | Its validity is no longer extended. When `leaseDuration` plus `lockDelay` have passed since its last poll, another worker or another pod gets the lock with a new token. In a pod with [`WhenHeld`](run.md#whenheld), the sidecar instead keeps the lock and the token for the pod's next worker. |
      | closes its connection without resigning | The sidecar assumes a crash. The first poll of a new worker in this pod ends the term, and the pod gets a new one with a greater token after `lockDelay`. That waits only for any validity that requests without `Holdfast-Worker` have got. Workers that were already waiting do not end the term. With `WhenHeld`, the new worker continues it with the same token. |
      | is the second worker of its pod to crash within ten minutes | The term ends when its validity has passed, and other pods get priority. This rule does not apply with `WhenHeld`. An exit does not count as a crash if the worker sent the line break of step 4 at least a second after its term began. |
      | exits or stops polling, and its pod has no other worker | The pod hands a Leader lock over once the term has ended and another pod is waiting. The pod gives up its shards even if no other pod is waiting. A later request without `Holdfast-Worker` can make the pod acquire shards again, but the pod then hands them back to the other pods, if there are any. |
      | still sends its token during a hand-over | Its validity is extended, by default [without a limit](leader.md#let-a-hand-over-wait-for-long-work). If it stops polling, the hand-over waits for one lease after its last poll. Neither rule applies if the hand-over is caused by `maxHold`, a failed `appHealth` or the pod's termination. |
  - name: processes
    description: |
      A process that has workers for several Leader locks can send all their polls in one request, and receive all their events on one connection. This costs
      the sidecar far less CPU than separate requests and connections. The process has a random id, and one worker for each lock. All rules for workers still apply to each worker, and
      each worker resigns by itself.

      1. Open `/events` of the process instead of `/events` of each lock, and open it again if the sidecar closes it.
      2. Collect the polls that become due within a few milliseconds, and send them in one request. Send only one such request at a time. Include a poll for a worker only when that worker has requested one.
      3. When a worker has finished its work and exits, send an entry with `"ended":true` for that worker. Close the connection only after the work of all workers has stopped.
  - name: keys
    description: |
      These calls acquire the keys of a lock of mode Mutex. Each key has one holder at a time. Start with [the guide](plain-http.md). It uses
      `POST /v1/locks/{lock}/acquire`, which takes keys in the body, so they need no URL encoding.
  - name: leases
    description: These calls read, renew and release the keys that you hold. Each lease has the id that `acquire` returned.
  - name: drop-ins
    description: These calls implement the APIs of the leader-elector sidecars and of Dapr's locks, so that programs written for those APIs work unchanged.
  - name: description
paths:
  /v1/locks:
    get:
      operationId: listLocks
      tags: [locks]
      summary: The state of every lock of this pod
      description: For a lock of mode Shards, this call does not count as a poll and grants no validity, so each `validForMs` of that lock is 0.
      responses:
        "200":
          description: One state per lock, by name.
          content:
            application/json:
              schema:
                type: array
                items:
                  oneOf:
                    - $ref: "#/components/schemas/LockState"
                    - $ref: "#/components/schemas/ShardState"
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
  /v1/locks/{lock}:
    parameters:
      - $ref: "#/components/parameters/Lock"
    get:
      operationId: getLock
      tags: [locks]
      summary: The state of a lock, now or as soon as this pod holds it
      description: |
        For mode Shards, the response lists the shards of this pod. The pod gets shards only while it polls. The sidecar delays its first response for up to 5 seconds, until the other pods can see
        that this pod wants shards. That response usually lists no shards yet. If you stop polling, the pod hands its shards over 10 seconds after your last request, or after one `leaseDuration` if that is longer.

        A request with `Holdfast-Worker` gets its response at once, and the response lists only that worker's shards. The parameters `finished` and `more` then apply only to that worker.
      parameters:
        - $ref: "#/components/parameters/Worker"
        - $ref: "#/components/parameters/Tokens"
        # These parameters have no `default`, because generated clients would send it to locks of every mode.
        - name: until
          in: query
          description: With `held`, the sidecar responds as soon as this pod holds the lock, or when `timeout` has passed. Only for mode Leader. A worker gets its response at once.
          schema: {type: string, enum: [held]}
          example: held
        - name: timeout
          in: query
          description: How long to wait for the lock, from 1ms to 5m. The default is 30s. Only with `until`.
          schema: {$ref: "#/components/schemas/Duration"}
          example: 30s
        - name: finished
          in: query
          description: |
            Only for mode Shards, and false by default. Send true to report that you are not working on any shard at the moment. Shards that must move to another pod are then released at once, so `leaving` is empty. Send
            true only if one loop does all the work of this pod.
          schema: {type: boolean}
        - name: more
          in: query
          description: Only for mode Shards, and true by default. With false, this pod gets no further shard, until you poll without this parameter.
          schema: {type: boolean}
      responses:
        "200":
          description: The state at the instant of the response.
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/LockState"
                  - $ref: "#/components/schemas/ShardState"
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/UnknownLock"}
        "429": {$ref: "#/components/responses/TooManyWaiting"}
  /v1/locks/{lock}/status:
    parameters:
      - $ref: "#/components/parameters/Lock"
    get:
      operationId: getLockStatus
      tags: [locks]
      summary: The state of a lock, without counting as a poll
      description: |
        Use this call for status pages and health checks. Unlike a poll, it does not make the pod acquire shards, does not delay a hand-over, and does not show the sidecar that the application
        is running. It grants no validity, so each `validForMs` is 0. Do not guard work with it.
      responses:
        "200":
          description: The state at the instant of the response.
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/LockState"
                  - $ref: "#/components/schemas/ShardState"
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/UnknownLock"}
  /v1/locks/{lock}/standby:
    parameters:
      - $ref: "#/components/parameters/Lock"
    get:
      operationId: hasStandby
      tags: [locks]
      summary: Whether another pod could take over
      description: |
        A leader that cannot do its work can use this call to decide whether resigning would help. The sidecar queries the Redis nodes for waiting pods.
        Only for mode Leader.
      responses:
        "200":
          description: The state at the instant of the response.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Standby"}
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/UnknownLock"}
  /v1/locks/{lock}/held:
    parameters:
      - $ref: "#/components/parameters/Lock"
    get:
      operationId: isHeld
      tags: [locks]
      summary: Whether this pod holds the lock, as a status code
      description: Use this call with `curl -f` in scripts. Only for mode Leader.
      parameters:
        - $ref: "#/components/parameters/Worker"
        - $ref: "#/components/parameters/Tokens"
      x-curl: -f
      responses:
        "200": {$ref: "#/components/responses/LockState"}
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/UnknownLock"}
        "423":
          description: This pod or this worker does not hold the lock.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/LockState"}
        "429": {$ref: "#/components/responses/TooManyWaiting"}
        "503":
          description: This pod does not hold the lock, and too few Redis nodes vote.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/LockState"}
  /v1/locks/{lock}/here:
    parameters:
      - $ref: "#/components/parameters/Lock"
    get:
      operationId: isHere
      tags: [locks]
      summary: Whether a pod of this cluster holds the lock, as a status code
      description: |
        Use this call if [several clusters share the lock](clusters.md), and a cron job or a load balancer must know which cluster has the holder. For a lock that is not shared, every holder is in this cluster. The response grants no validity,
        so do not guard work with it. If this pod does not hold the lock, the sidecar queries the Redis nodes, which takes half a second if one of them does not respond.
        A holder that has crashed counts as the holder until another pod takes the lock.

        The health port, 4041, serves this path too, on every address of the pod. On that port, `holder` has only the field `cluster`, query parameters
        are ignored, and at most 100 calls may wait at once.
      x-curl: -f
      responses:
        "200":
          description: A pod of this cluster holds the lock.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Here"}
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/UnknownLock"}
        "423":
          description: A pod of another cluster holds the lock, or no pod does.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Here"}
        "429": {$ref: "#/components/responses/TooManyWaiting"}
        "503":
          description: This pod does not hold the lock, and too few Redis nodes vote.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Here"}
  /v1/locks/{lock}/events:
    parameters:
      - $ref: "#/components/parameters/Lock"
    get:
      operationId: watchLock
      tags: [locks]
      summary: Server-sent events of a lock
      description: |
        The first event is `state`. The sidecar sends `state` again when a warning such as `at-risk` no longer applies. The other events are:

        - `acquired`: this pod holds the lock.
        - `at-risk`: a renewal failed, and less than half of the lease is left.
        - `handing-over`: this pod has to release the lock soon. Finish your work, and begin nothing new.
        - `lost`: stop now. The sidecar writes this event before it releases the lock.
        - `holder-changed`: another pod holds the lock, or none does.
        - `no-quorum`: too few Redis nodes vote.

        The data of each event is the lock's state as JSON, computed when the event is written. The sidecar writes a comment line at least every 5 seconds, except on a worker's connection.
        A slow reader may get some old events before the latest state. If nobody reads the stream for some hours, the sidecar closes it.

        For mode Shards, an open stream counts as polling. Each event extends the validity of the shards that it lists, but a comment line does not,
        so poll again before `validForMs` has passed. Besides `state` and `no-quorum`, the events are:

        - `shards`: this pod has acquired a shard, must give one up, or has lost one. The data lists all its shards, and one event may report
          several changes. Stop the work on each shard that the data does not list. The sidecar writes the event before it releases that shard.
        - `at-risk`: as above, once for each shard. The field `shard` names it. The sidecar sends the event `state` when no shard is at risk any more.

        With the header `Holdfast-Worker`, the stream has only the event `poll`. The sidecar sends it when the stream opens, and when a term begins, is handed over or ends. Ignore the event's data, and poll.
        A worker's stream has no timeout, gives no validity, and does not count as polling.
      parameters:
        - $ref: "#/components/parameters/Worker"
      responses:
        "200":
          description: The stream.
          content:
            text/event-stream:
              schema: {type: string}
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/UnknownLock"}
        "429": {$ref: "#/components/responses/TooManyWaiting"}
  /v1/locks/{lock}/resign:
    parameters:
      - $ref: "#/components/parameters/Lock"
    post:
      operationId: resign
      tags: [locks]
      summary: Give up the lock or a shard
      description: |
        Without `fencingToken`, this pod begins to hand over. It keeps the lock until the last `validForMs` has passed, which takes up to
        10 seconds. If a worker reports that it is still stopping, the sidecar extends that worker's validity, and the hand-over waits for it.
        With `fencingToken`, the lock is released at once. So send the token only after all processes of this pod have stopped the work that uses it.

        For mode Shards, `shard` with `fencingToken` releases that shard at once. If you send neither field, this pod hands over all its shards, and
        the response is 202 even if the pod has none. When the shards have moved and `standDown` has passed, polling makes the pod take shards again.

        A worker resigns only its own term or shards. While another worker of this pod waits, `standDown` lasts half a second at most.
      parameters:
        - $ref: "#/components/parameters/Worker"
      requestBody:
        required: false
        description: At most 4096 bytes.
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                shard:
                  type: integer
                  format: int64
                  description: Only for mode Shards, together with `fencingToken`. The shard to release.
                  minimum: 0
                fencingToken:
                  type: integer
                  format: int64
                  description: The fencing token of the term to end. Send it only after the work of that term has stopped.
                  minimum: 1
                  exclusiveMaximum: 9007199254740992
                standDown:
                  description: How long this pod does not try to get the lock again, from 1ms to 24h. The default is one second.
                  $ref: "#/components/schemas/Duration"
            example: {standDown: 30s}
      responses:
        "200":
          description: The lock or the shard is released.
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/LockState"
                  - $ref: "#/components/schemas/ShardState"
        "202":
          description: The hand-over has begun.
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/LockState"
                  - $ref: "#/components/schemas/ShardState"
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/UnknownLock"}
        "409":
          description: This pod or this worker does not hold the lock or the shard, or holds it with another token.
          content:
            application/problem+json:
              schema: {$ref: "#/components/schemas/Problem"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/NotJson"}
        "429": {$ref: "#/components/responses/TooManyWaiting"}
  /v1/processes/{process}/events:
    parameters:
      - $ref: "#/components/parameters/Process"
    get:
      operationId: watchProcess
      tags: [processes]
      summary: One connection for the workers of a process
      description: |
        Each event is `poll`. Its data names the locks whose workers must poll, as in `{"locks":["payments"]}`. The first event names no lock, which means that all workers must poll.

        When the process next sends a poll for a worker, the sidecar moves that worker to this connection, and closes the worker's dedicated connection if it has one.
        Closing this connection has the same effect on each worker as closing a dedicated connection. As there, a line break before the close marks a normal exit instead of a crash.
        This stream has no timeout, gives no validity, and does not count as polling.
      responses:
        "200":
          description: The stream.
          content:
            text/event-stream:
              schema: {type: string}
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "429": {$ref: "#/components/responses/TooManyWaiting"}
  /v1/processes/{process}/polls:
    parameters:
      - $ref: "#/components/parameters/Process"
    post:
      operationId: pollLocks
      tags: [processes]
      summary: The polls of several workers
      description: The sidecar runs the polls in the order of the list. It may shorten a standby's `pollAfterMs`, so that the standby's next poll can share a request with other polls.
      requestBody:
        required: true
        description: At most 32768 bytes.
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [polls]
              properties:
                polls:
                  type: array
                  description: |
                    Each entry has a `lock`, and the id of its `worker`. While the worker is working or stopping its work, `fencingToken` is the token of its term.
                    An entry with `"ended":true` is not a poll. It reports that the worker has finished all its work and has exited, so the sidecar releases any term that the worker still has.
                  items:
                    type: object
                    additionalProperties: false
                    required: [lock, worker]
                    properties:
                      lock: {type: string}
                      worker: {type: string, pattern: "^[A-Za-z0-9_-]{1,64}$"}
                      fencingToken: {type: integer, format: int64}
                      ended: {type: boolean}
            example: {polls: [{lock: payments, worker: a1}]}
      responses:
        "200":
          description: One response for each poll, in the same order.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Polls"}
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/NotJson"}
  /v1/locks/{lock}/keys/{key}:
    parameters:
      - $ref: "#/components/parameters/MutexLock"
      - $ref: "#/components/parameters/Key"
    get:
      operationId: getKey
      tags: [keys]
      summary: Whether any pod holds a key, without acquiring it
      description: The sidecar reads the key's current state from a quorum of Redis nodes. That state may change before you read it, so do not base decisions on it.
      responses:
        "200":
          description: The state of the key.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/KeyState"}
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/UnknownLock"}
        "503": {$ref: "#/components/responses/NoQuorum"}
  /v1/locks/{lock}/keys/{key}/acquire:
    parameters:
      - $ref: "#/components/parameters/MutexLock"
      - $ref: "#/components/parameters/Key"
    post:
      operationId: acquireKey
      tags: [keys]
      summary: Acquire a key that is in the path
      description: |
        This call does the same as `POST /v1/locks/{lock}/acquire` with one key, and its fields mean the same. Prefer that call, because a mistake in the encoding of the path gives you another key.
      parameters:
        - $ref: "#/components/parameters/Waited"
      requestBody:
        required: false
        description: At most 4096 bytes.
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                leaseDuration:
                  $ref: "#/components/schemas/Duration"
                wait:
                  $ref: "#/components/schemas/Duration"
                waitFor:
                  type: string
                  enum: [vanished, overdue]
                autoRenew: {type: boolean}
                requestId:
                  type: string
                  pattern: "^[A-Za-z0-9_-]{1,64}$"
                pinFor:
                  description: |
                    [Pins the key](guarantees.md#pinned-keys) for this long, from 100ms to ten years, as the provider for ShedLock does. It replaces `leaseDuration` and `autoRenew`,
                    and needs a lock with `holders: 1`. `validForMs` is then the time until the pin ends. Use it only for work that cannot be told to stop.
                  $ref: "#/components/schemas/Duration"
                pinAtLeast:
                  description: A pinned key stays locked for this long even if it is released earlier, or its pod ends. At most `pinFor`, and at most 24h.
                  $ref: "#/components/schemas/Duration"
            example: {wait: 5s}
      responses:
        "200":
          description: An earlier request with this requestId acquired the key, and you still hold it.
          headers:
            Location:
              description: The lease.
              schema: {type: string}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/AcquiredKey"}
        "201":
          description: You hold the key.
          headers:
            Location:
              description: The lease.
              schema: {type: string}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/AcquiredKey"}
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/UnknownLock"}
        "409":
          description: You do not hold the key. The reasons are the same as with keys in the body.
          content:
            application/problem+json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/KeyHeld"
                  - $ref: "#/components/schemas/Problem"
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/NotJson"}
        "429": {$ref: "#/components/responses/TooManyKeys"}
        "503": {$ref: "#/components/responses/NoQuorum"}
  /v1/locks/{lock}/keys/{key}/hold:
    parameters:
      - $ref: "#/components/parameters/MutexLock"
      - $ref: "#/components/parameters/Key"
    get:
      operationId: holdKey
      tags: [keys]
      summary: Acquire a key, and hold it for as long as this stream stays open
      description: |
        The sidecar renews the key, and releases it when the connection closes. When your process dies, the kernel closes the
        connection, so the key is released. A process that is frozen keeps the key. The stream has these server-sent events:

        - `acquired`: the first event. You hold the key.
        - `at-risk`: a renewal failed, and less than half of the lease is left.
        - `state`: the warning `at-risk` no longer applies.
        - `lost`: the last event. Stop now. The sidecar writes this event before it releases the key.

        The data of each event is a Lease as JSON, computed when the event is written. The sidecar writes a comment line at least every 5 seconds. If the
        stream closes without the event `lost`, you have also lost the key.

        Do not use this call with an HTTP client that automatically retries a GET or buffers a stream, as [those of Ruby and PHP do](plain-http.md#why-not-hold).
      parameters:
        - name: wait
          in: query
          description: |
            How long to wait for a live holder, from 0s to 5m, as in `POST /v1/locks/{lock}/acquire`. The stream begins when you hold the key.
          schema: {$ref: "#/components/schemas/Duration", default: 0s}
          example: 5s
      responses:
        "200":
          description: The stream.
          content:
            text/event-stream:
              schema: {type: string}
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/UnknownLock"}
        "409": {$ref: "#/components/responses/KeyHeld"}
        "429": {$ref: "#/components/responses/TooManyKeys"}
        "503": {$ref: "#/components/responses/NoQuorum"}
  /v1/locks/{lock}/acquire:
    parameters:
      - $ref: "#/components/parameters/MutexLock"
    post:
      operationId: acquireKeys
      tags: [keys]
      summary: Acquire one or several keys, all or none
      description: |
        A key is free again when you release it, when you have not renewed it for `leaseDuration`, or when this sidecar has been
        down for that long. If you close the connection while you wait, or before you have read the response, the key is released.

        Several keys need a lock with `holders: 1`. The sidecar acquires them in a fixed order, so two such calls never deadlock. While a call waits for one key, it keeps the keys that it has already acquired, so other callers cannot get them.
        With the `leaseId`, you read, renew and release all keys together, but you cannot use `keepFor`. If one key is lost, the whole lease ends, and the other
        keys are released when their `validForMs` has passed. `maxHold` counts from the acquisition of the first key.
      parameters:
        - $ref: "#/components/parameters/Waited"
      requestBody:
        required: true
        description: At most 32768 bytes.
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [keys]
              properties:
                keys:
                  description: From 1 to 16 different keys, in any order. Each key counts towards the pod's limit of 1000 keys.
                  type: array
                  items: {type: string}
                leaseDuration:
                  description: |
                    From 100ms to the maxLeaseDuration of the lock or its node set. The default is the lock's leaseDuration. To hold the key for longer,
                    renew it, or set `autoRenew`.
                  $ref: "#/components/schemas/Duration"
                wait:
                  description: |
                    How long the whole call waits for live holders, from 0s to 5m. The default is 0s. If the holder's lease is overdue when that time ends,
                    the call waits for up to one more lease, to be certain that the holder is gone, and takes over. After a holder that failed without releasing the key,
                    the call also waits for the lock's lockDelay, once for each key. To wait for longer than 5m, repeat the request with the header `Holdfast-Waited-Ms`.
                  $ref: "#/components/schemas/Duration"
                waitFor:
                  description: |
                    Set this instead of `wait` to wait only for a holder that has crashed. The call waits for about one lease of that holder at most.
                    With `overdue`, the call fails at once if the holder's lease is not yet due to expire, even if the holder releases the key a moment later.
                    With `vanished`, the call fails only when the holder next renews its lease, which shows that the holder is alive. If the holder releases the key before that, the call gets the key.
                  type: string
                  enum: [vanished, overdue]
                autoRenew:
                  description: |
                    With true, the sidecar renews the key until you release it, until `maxHold` has passed, or until all containers of the application
                    are down or have restarted. The key is not released when a single process dies. If you need that behavior, use `hold`. With false, the default, the application
                    must renew the key.
                  type: boolean
                requestId:
                  description: |
                    An idempotency key of your choice. If the response did not arrive, send the same request again, and you get the same
                    lease with status 200. The sidecar remembers the id while the call waits, while the key is held, and for one leaseDuration
                    afterwards. Of the ids whose leases have ended, it remembers only the latest 10,000.
                  type: string
                  pattern: "^[A-Za-z0-9_-]{1,64}$"
                hold:
                  description: |
                    With true, you hold one key for as long as the connection stays open. The response has status 200, and is the event stream of
                    `GET /v1/locks/{lock}/keys/{key}/hold`. You cannot combine it with `autoRenew` or `requestId`.
                  type: boolean
            example: {keys: [account-7, account-9], wait: 5s}
      responses:
        "200":
          description: An earlier request with this requestId acquired the keys, and you still hold them. With `hold`, the stream.
          headers:
            Location:
              description: The lease.
              schema: {type: string}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/AcquiredKeys"}
            text/event-stream:
              schema: {type: string}
        "201":
          description: You hold all keys.
          headers:
            Location:
              description: The lease.
              schema: {type: string}
          content:
            application/json:
              schema: {$ref: "#/components/schemas/AcquiredKeys"}
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/UnknownLock"}
        "409":
          description: |
            You hold none of the keys. Another caller holds `key`, several callers compete for it, or its last holder released it with `keepFor`. If the response has no field `holder`,
            the cause is your `requestId` instead. You have sent it before with other parameters, or its lease has ended. In that case, use another `requestId`.
          content:
            application/problem+json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/KeyHeld"
                  - $ref: "#/components/schemas/Problem"
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/NotJson"}
        "429": {$ref: "#/components/responses/TooManyKeys"}
        "503": {$ref: "#/components/responses/NoQuorum"}
  /v1/locks/{lock}/revoke:
    parameters:
      - $ref: "#/components/parameters/MutexLock"
    post:
      operationId: revokeKey
      tags: [keys]
      summary: End a lease of this pod, as maxHold does
      description: |
        `kubectl holdfast revoke` sends this request to the holder's sidecar. The lease gets no further validity, so its work is told to stop, and the key is released
        when the validity that was granted has ended. If the lease has several keys, they all end. You may repeat the request.
      requestBody:
        required: true
        description: At most 32768 bytes.
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [key]
              properties:
                key: {type: string}
                fencingToken:
                  description: The token of the lease, so that the request cannot end that of a later holder. It is required unless you send `pinId`.
                  type: integer
                  format: int64
                pinId:
                  description: Frees a [pinned key](guarantees.md#pinned-keys) at once, although its work cannot be told to stop. Any sidecar of the lock can do that, also for a pod that is gone. Take the id from the key's state.
                  type: string
            example: {key: order-7, fencingToken: 1798861119736594}
      responses:
        "200":
          description: The lease is ending.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: true
                required: [freeInMs]
                properties:
                  freeInMs:
                    description: The time until the key is released at the latest.
                    type: integer
                    format: int64
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404":
          description: This pod has no such Mutex lock, or does not hold the key with this token. Or the pin does not exist.
          content:
            application/problem+json:
              schema: {$ref: "#/components/schemas/Problem"}
        "409":
          description: The key is pinned, and the request has no `pinId`.
          content:
            application/problem+json:
              schema: {$ref: "#/components/schemas/Problem"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/NotJson"}
  /v1/leases:
    get:
      operationId: listLeases
      tags: [leases]
      summary: The keys that this pod holds or waits for
      description: This list is meant for people and for tools such as `kubectl holdfast keys`. It grants no validity, and contains no `leaseId`.
      parameters:
        - name: lock
          in: query
          description: Lists only the keys of this lock.
          schema: {type: string}
          example: orders
      responses:
        "200":
          description: The keys, by lock and name.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/HeldKeys"}
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
  /v1/leases/{leaseId}:
    parameters:
      - $ref: "#/components/parameters/LeaseId"
    get:
      operationId: getLease
      tags: [leases]
      summary: Whether you hold the key, and for how long
      responses:
        "200": {$ref: "#/components/responses/Lease"}
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/NoLeaseId"}
        "410": {$ref: "#/components/responses/Gone"}
    delete:
      operationId: releaseLease
      tags: [leases]
      summary: Release the key
      parameters:
        - name: keepFor
          in: query
          description: |
            From 1s to 24h. No pod can acquire the key for this long after the release. The time counts from the release and not from the start of the work. So after a slow run of a job, the key
            may still be blocked when the next run is due. [Scheduled jobs](scheduled-jobs.md) avoid that by using a different key for each scheduled time. Unlike a
            lease, `keepFor` is measured by the clocks of the Redis nodes. If a Redis node restarts, the operator copies the remaining time to it.
            If the lock has several holders, `keepFor` blocks only your `slot`, and other callers can still acquire the key in the other slots.
          schema: {$ref: "#/components/schemas/Duration"}
          example: 5m
      responses:
        "204":
          description: The key is released. The next waiter gets it within a round trip.
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/NoLeaseId"}
        "410": {$ref: "#/components/responses/Gone"}
        "503": {$ref: "#/components/responses/NotKept"}
  /v1/leases/{leaseId}/release:
    parameters:
      - $ref: "#/components/parameters/LeaseId"
    post:
      operationId: releaseLeaseByPost
      tags: [leases]
      summary: Release the key, with POST
      description: |
        This call does the same as `DELETE /v1/leases/{leaseId}`, for HTTP clients that send only GET and POST, such as BusyBox's `wget`.
      parameters:
        - name: keepFor
          in: query
          description: The same as the field of the body. Set at most one of them.
          schema: {$ref: "#/components/schemas/Duration"}
      requestBody:
        required: false
        description: At most 4096 bytes.
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                keepFor:
                  description: From 1s to 24h. No pod can acquire the key for this long, counted from the release.
                  $ref: "#/components/schemas/Duration"
            example: {keepFor: 5m}
      responses:
        "204":
          description: The key is released. The next waiter gets it within a round trip.
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/NoLeaseId"}
        "410": {$ref: "#/components/responses/Gone"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/NotJson"}
        "503": {$ref: "#/components/responses/NotKept"}
  /v1/leases/{leaseId}/renew:
    parameters:
      - $ref: "#/components/parameters/LeaseId"
    post:
      operationId: renewLease
      tags: [leases]
      summary: Keep the key for another leaseDuration from now
      requestBody:
        required: false
        description: At most 4096 bytes.
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                leaseDuration:
                  description: |
                    From 100ms to the maxLeaseDuration of the lock or its node set. The default is the duration that you last requested, so a new value applies to later renewals as well. A
                    shorter value moves only your own deadline. If this sidecar crashes, other pods still wait for the earlier, longer duration.
                  $ref: "#/components/schemas/Duration"
                pinFor:
                  description: Only for a pinned key, which needs it. It replaces the earlier time, and counts from now.
                  $ref: "#/components/schemas/Duration"
                pinAtLeast:
                  description: Replaces the earlier time too. The default is 0s.
                  $ref: "#/components/schemas/Duration"
            example: {leaseDuration: 30s}
      responses:
        "200":
          description: |
            You hold the key. If too few Redis nodes responded in time, `renewed` is false. You then still hold the key for `validForMs`, and the
            sidecar retries the renewal.
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: "#/components/schemas/RenewedLease"
                  - $ref: "#/components/schemas/LeaseOfKeys"
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/NoLeaseId"}
        "410": {$ref: "#/components/responses/Gone"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/NotJson"}
        "503":
          description: Too few Redis nodes have confirmed a new `pinFor`. The sidecar retries it, and so may you.
          content:
            application/problem+json:
              schema: {$ref: "#/components/schemas/Problem"}
  /:
    get:
      operationId: leaderName
      tags: [drop-ins]
      summary: The name of the leader
      description: This is the API of the leader-elector sidecars. If your pod has several Leader locks, the call shows only one, normally the first by name. Your pod leads if `name` equals its host name.
      responses:
        "200":
          description: The holder.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/LeaderName"}
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/NoLeaderLock"}
  /sse:
    get:
      operationId: watchLeaderName
      tags: [drop-ins]
      summary: The holder's name as server-sent events without an event type, when the stream opens and on each change
      responses:
        "200":
          description: The stream; the data of each event is a LeaderName as JSON.
          content:
            text/event-stream:
              schema: {type: string}
        "400": {$ref: "#/components/responses/Mistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "404": {$ref: "#/components/responses/NoLeaderLock"}
        "429": {$ref: "#/components/responses/TooManyWaiting"}
  /v1.0-alpha1/lock/{lock}:
    parameters:
      - $ref: "#/components/parameters/MutexLock"
    post:
      operationId: daprLock
      tags: [drop-ins]
      summary: Dapr's TryLock
      description: |
        Use the name of a lock of mode Mutex as Dapr's store name. Dapr's resource id is a key of that lock. The call does not wait for a holder that is alive. The key is
        [pinned](guarantees.md#pinned-keys): you hold it until you unlock it or the expiry has passed, even if the sidecar freezes, dies or is cut off, or your pod ends. The lock's `maxLeaseDuration` does not limit the expiry.

        Unlike in Dapr:

        - If the holder's pod shuts down gracefully within the last 24 hours of the expiry, the key counts as released with `keepFor`. It then survives a rolling restart of the Redis nodes, but cannot be revoked.
        - If a key expires while its sidecar runs, the next successful call waits for the lock's `lockDelay`, which is 0s by default.
        - All applications that name the lock share its keys. Dapr separates them by app id, so give each application its own lock.
        - The lock must have `holders: 1`. Otherwise the sidecar responds with 400.
        - The sidecar serves only HTTP, so it works with curl and Dapr's JavaScript SDK. Dapr's SDKs for Java and Go do not work, because they use gRPC for locks.

        As in Dapr, the fields may also be named `resource_id`, `lock_owner` and `expiry_in_seconds`, and the expiry may be `"60"` or `60.0`.
      requestBody:
        required: true
        description: At most 4096 bytes. Unknown fields are ignored.
        content:
          application/json:
            schema:
              type: object
              required: [resourceId, lockOwner, expiryInSeconds]
              properties:
                resourceId: {type: string}
                lockOwner: {type: string}
                expiryInSeconds: {type: integer, format: int64, minimum: 1, description: At most the lock's `maxHold`.}
            example: {resourceId: my_file_name, lockOwner: random_id_abc123, expiryInSeconds: 60}
      responses:
        "200":
          description: Whether you hold the key.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: true
                required: [success]
                properties:
                  success: {type: boolean}
        "400": {$ref: "#/components/responses/DaprMistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/NotJson"}
        "429": {$ref: "#/components/responses/TooManyKeys"}
        "500":
          description: No quorum of Redis nodes responded.
          content:
            application/problem+json:
              schema: {$ref: "#/components/schemas/DaprProblem"}
        "503": {$ref: "#/components/responses/Stopping"}
  /v1.0-alpha1/unlock/{lock}:
    parameters:
      - $ref: "#/components/parameters/MutexLock"
    post:
      operationId: daprUnlock
      tags: [drop-ins]
      summary: Dapr's Unlock
      description: Unlike in Dapr, a key can be unlocked only in the pod that locked it.
      requestBody:
        required: true
        description: At most 4096 bytes. Unknown fields are ignored.
        content:
          application/json:
            schema:
              type: object
              required: [resourceId, lockOwner]
              properties:
                resourceId: {type: string}
                lockOwner: {type: string}
            example: {resourceId: my_file_name, lockOwner: random_id_abc123}
      responses:
        "200":
          description: "`status` is 0 if this owner held the key, and the sidecar then repeats the unlock until Redis responds. Otherwise it is 1 if the key had no holder, 2 if another owner or pod holds it, and 3 if no quorum of Redis nodes responded."
          content:
            application/json:
              schema:
                type: object
                additionalProperties: true
                required: [status]
                properties:
                  status: {type: integer, format: int64, enum: [0, 1, 2, 3]}
        "400": {$ref: "#/components/responses/DaprMistake"}
        "403": {$ref: "#/components/responses/ForeignHost"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/NotJson"}
  /v1.0/metadata:
    get:
      operationId: daprMetadata
      tags: [drop-ins]
      summary: Dapr's metadata, which its SDKs read first
      responses:
        "200":
          description: This pod's locks of mode Mutex, each listed as a Dapr component.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: true
                required: [id, components, extended]
                properties:
                  id: {type: string, description: The pod.}
                  components:
                    type: array
                    items:
                      type: object
                      additionalProperties: true
                      required: [name, type, version, capabilities]
                      properties:
                        name: {type: string}
                        type: {type: string}
                        version: {type: string}
                        capabilities: {type: array, items: {type: string}}
                  extended: {type: object, additionalProperties: true}
        "403": {$ref: "#/components/responses/ForeignHost"}
  /v1.0/healthz/outbound:
    get:
      operationId: daprHealth
      tags: [drop-ins]
      summary: Dapr's health check, for SDKs that wait for the sidecar
      responses:
        "204":
          description: The sidecar is accepting requests.
        "403": {$ref: "#/components/responses/ForeignHost"}
  /openapi.yaml:
    get:
      operationId: describe
      tags: [description]
      summary: This document
      responses:
        "200":
          description: OpenAPI 3.1.
          content:
            application/yaml:
              schema: {type: string}
        "403": {$ref: "#/components/responses/ForeignHost"}
components:
  parameters:
    Lock:
      name: lock
      in: path
      required: true
      description: The name of a DistributedLock that is listed in this pod's annotation.
      schema: {type: string}
      example: payments
    MutexLock:
      name: lock
      in: path
      required: true
      description: The name of a DistributedLock of mode Mutex that is listed in this pod's annotation.
      schema: {type: string}
      example: orders
    Key:
      name: key
      in: path
      required: true
      description: |
        Any text in UTF-8, percent-encoded as a path segment (a slash is %2F, and a space is %20). The sidecar does not decode a plus sign as a space, so form encoding,
        such as PHP's `urlencode`, can produce a different key. If you build keys from arbitrary data, send them [in the body](plain-http.md) instead.
        The whole request line must fit into 4096 bytes. The sidecar replaces a key of more than 256 characters
        with `sha256:` and the SHA-256 of the key's bytes in hex. For this length limit, a space, `%`, `#` and each byte outside printable ASCII count as three characters.
        Keys are compared byte by byte, so
        letter case matters, and `ä` differs from `a` with a combining mark. Avoid the keys `.` and `..`, because HTTP clients remove them from a path.
      example: order-7
      schema: {type: string, minLength: 1}
    Waited:
      name: Holdfast-Waited-Ms
      in: header
      description: If this request continues the wait of earlier ones, the milliseconds since you sent the first. The request then gets that one's place in the queue.
      schema: {type: integer, format: int64, minimum: 0}
    LeaseId:
      name: leaseId
      in: path
      required: true
      description: The `leaseId` that `acquire` returned. Any caller that knows it can renew and release the key.
      schema: {type: string}
      example: x2Pq9c8mRkOaD5tT0v_E4g
    Process:
      name: process
      in: path
      required: true
      description: A random id that the process chooses. It has 1 to 64 letters, digits, hyphens and underscores.
      schema: {type: string, pattern: "^[A-Za-z0-9_-]{1,64}$"}
      example: p1
    Worker:
      name: Holdfast-Worker
      in: header
      description: A random id that the worker chooses, and sends in all its requests. It has 1 to 64 letters, digits, hyphens and underscores.
      schema: {type: string, pattern: "^[A-Za-z0-9_-]{1,64}$"}
    Tokens:
      name: Holdfast-Tokens
      in: header
      description: |
        The fencing tokens of the terms in which the worker is still working or stopping its work. Send up to 128, separated by commas. In mode Leader, a worker that
        sends a token here gets no new term.
      schema: {type: string}
  responses:
    LockState:
      description: The state at the instant of the response.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/LockState"}
    Mistake:
      description: A bad value, or an unknown query parameter or field. The response says what is allowed.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    ForeignHost:
      description: |
        The Host header is not a local name, or a browser sent the request for a page of another origin. In the Host header, `./holdfast local` also accepts
        IP addresses, and names such as `host.docker.internal`.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    TooLarge:
      description: The body is too large. The response gives the limit.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    NotJson:
      description: |
        The body's content type is not supported. Send `application/json`. The sidecar also parses a body as JSON if it has no content type, or the type
        `application/x-www-form-urlencoded`, the default of `curl -d`.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    Lease:
      description: You hold the key.
      content:
        application/json:
          schema:
            oneOf:
              - $ref: "#/components/schemas/Lease"
              - $ref: "#/components/schemas/LeaseOfKeys"
    NoLeaseId:
      description: No lease has such an id.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    Gone:
      description: You do not hold the key any more. Stop the work that it guards.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Gone"}
    KeyHeld:
      description: Another caller holds the key, several callers compete for it, or its last holder released it with `keepFor`.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/KeyHeld"}
    TooManyKeys:
      description: The pod has reached a limit. It can hold or request at most 1000 keys at once, and at most 1000 of its calls can wait or stream.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    NotKept:
      description: Only with `keepFor`. The key is released, but too few Redis nodes have confirmed `keepFor`. Another pod may acquire the key.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    NoQuorum:
      description: Too few Redis nodes voted, or the sidecar is stopping. The response says which Redis nodes did not vote, and why.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    Stopping:
      description: The sidecar is stopping, because its pod is terminating.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    DaprMistake:
      description: A malformed request, no such lock of mode Mutex, or a lock with several holders.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/DaprProblem"}
    UnknownLock:
      description: This pod has no such lock, or the lock has another mode. The response lists the pod's locks.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    NoLeaderLock:
      description: This pod has no lock of mode Leader.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    TooManyWaiting:
      description: The pod has reached a limit. At most 1000 calls can wait or stream at once, and a lock can have at most 1000 workers in a pod.
      content:
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
  schemas:
    Duration:
      type: string
      description: A duration in one of three formats. You can write `1m30s` as in Go and Kubernetes, `PT1M30S` as in ISO 8601 and Java, or `0:01:30` as in Python and .NET.
      pattern: "^(0|[+]?(([0-9]{1,12}([.][0-9]*)?|[.][0-9]+)(ns|us|µs|μs|ms|s|m|h))+|[Pp][0-9DTHMSdthms.,]+|[0-9]{1,2}:[0-5][0-9]:[0-5][0-9]([.][0-9]{1,9})?)$"
      examples: [250ms, 1.5s, 10s, 1m30s, PT10S]
    LockState:
      type: object
      additionalProperties: true
      required: [lock, mode, state, held, fencingToken, validForMs, holder, quorum]
      properties:
        lock: {type: string}
        mode: {type: string, enum: [Leader, Mutex]}
        cluster:
          type: string
          description: The cluster of this pod. Absent unless clusters share the lock.
        state:
          type: string
          enum: [Starting, Leading, Following, NoQuorum, Stopping, Serving]
          description: A lock of mode Mutex is Serving, NoQuorum or Stopping.
        held:
          type: boolean
          description: Whether this pod holds the lock, or for a worker, whether that worker does. A lock of mode Mutex is never held itself, only its keys are.
        fencingToken:
          type: [integer, "null"]
          format: int64
          description: Larger than the token of any earlier holder. null if this pod does not hold the lock.
          minimum: 1
          exclusiveMaximum: 9007199254740992
        validForMs:
          type: integer
          format: int64
          description: How long no other pod can hold the lock, or your slot of it, unless you resign or your pod terminates first. At most 10000, and 0 if this pod does not hold the lock.
          minimum: 0
        handingOver:
          type: boolean
          description: true while this pod hands over, otherwise absent. During a hand-over, `validForMs` is extended only for a worker that is still stopping its work.
        slot: {$ref: "#/components/schemas/Slot"}
        holder:
          oneOf:
            - $ref: "#/components/schemas/Holder"
            - type: "null"
          description: The pod that holds the lock, as far as this pod knows. If the lock has several holders, this is one of them.
        quorum: {$ref: "#/components/schemas/Quorum"}
        waitedMs:
          type: integer
          format: int64
          minimum: 0
          description: Only with `until`. How long this call has waited. Your deadline is the time at which you sent the request, plus `waitedMs`, plus `validForMs`.
        pollAfterMs:
          type: integer
          format: int64
          minimum: 0
          description: Only in the response to a worker's poll. How many milliseconds to wait before the next poll, at most 3400. For a holder, the sidecar chooses this delay so that the poll comes just after the next renewal.
        leaseDurationMs:
          type: integer
          format: int64
          minimum: 1
          description: Only in the response to a worker's poll. The lock's `leaseDuration`.
        handOverTimeoutMs:
          type: integer
          format: int64
          minimum: 1
          description: Only in the response to a worker's poll. How long a hand-over waits for work that is still stopping. Ten years stand for no limit.
        unhealthy:
          type: string
          description: Only for `holdfast-run`. A message that is present if the supervised program has failed the `appHealth` check, or has not passed it yet.
    Standby:
      type: object
      additionalProperties: true
      required: [hasStandby]
      properties:
        hasStandby:
          type: boolean
          description: true if this pod holds the lock, and a pod with the [priority](who-holds.md#priorities) `works` or `degraded` waits for it.
    Polls:
      type: object
      additionalProperties: true
      required: [polls]
      properties:
        polls:
          type: array
          description: An entry is null if the request's entry had `ended`, or if the sidecar did not run the poll. To learn why a poll did not run, repeat it with `GET /v1/locks/{lock}`.
          items:
            oneOf:
              - $ref: "#/components/schemas/Poll"
              - type: "null"
    Poll:
      type: object
      description: The fields of LockState that a worker needs. Only a worker that leads gets `fencingToken` and `validForMs`.
      additionalProperties: true
      required: [mode, pollAfterMs]
      properties:
        mode: {type: string, enum: [Leader]}
        pollAfterMs: {type: integer, format: int64, minimum: 0}
        leaseDurationMs: {type: integer, format: int64, minimum: 1}
        handOverTimeoutMs: {type: integer, format: int64, minimum: 1}
        fencingToken: {type: integer, format: int64, minimum: 1}
        validForMs: {type: integer, format: int64, minimum: 0}
        handingOver: {type: boolean}
        slot: {$ref: "#/components/schemas/Slot"}
    ShardState:
      type: object
      description: The state of a lock of mode [Shards](shards.md).
      additionalProperties: true
      required: [lock, mode, state, held, of, validForMs, shards, leaving, quorum]
      properties:
        lock: {type: string}
        mode: {type: string, enum: [Shards]}
        state:
          type: string
          enum: [Serving, NoQuorum, Stopping, OtherShardCount]
          description: With OtherShardCount, this pod takes no shard, because a running pod uses a different number of shards.
        message:
          type: string
          description: Why this pod has no shard. Only with OtherShardCount, or with Serving while `shards` is empty.
        held:
          type: boolean
          description: Always false, so that a program that expects a Leader lock does not mistake this pod for the leader.
        of:
          type: integer
          format: int64
          minimum: 2
          description: How many shards the lock has. Divide your work by this number, and not by a constant.
        validForMs:
          type: integer
          format: int64
          minimum: 0
          description: The smallest `validForMs` in `shards` and `leaving`, so that you can use one deadline for all shards. 0 if both lists are empty.
        shards:
          type: array
          items: {$ref: "#/components/schemas/Shard"}
          description: The shards of this pod, by number.
        leaving:
          type: array
          items: {$ref: "#/components/schemas/Shard"}
          description: Shards that are moving to another pod. They are yours until their `validForMs` has passed. The sidecar extends that validity only for a worker that is still stopping its work. Finish their work, and begin nothing new.
        quorum: {$ref: "#/components/schemas/Quorum"}
        shard:
          type: integer
          format: int64
          minimum: 0
          description: Only in the event `at-risk`. The shard that is at risk.
        pollAfterMs:
          type: integer
          format: int64
          minimum: 0
          description: Only in the response to a worker's poll. How many milliseconds to wait before the next poll, at most 3400.
        leaseDurationMs:
          type: integer
          format: int64
          minimum: 1
          description: Only in the response to a worker's poll. The lock's `leaseDuration`.
        handOverTimeoutMs:
          type: integer
          format: int64
          minimum: 1
          description: Only in the response to a worker's poll. How long a round may run before a client warns of it. That is the lock's `shardHandOverTimeout`, or 30 s without one.
    Shard:
      type: object
      additionalProperties: true
      required: [shard, fencingToken, validForMs, shardSelector]
      properties:
        shard:
          type: integer
          format: int64
          minimum: 0
          description: From 0 to `of` - 1.
        fencingToken:
          type: integer
          format: int64
          description: Larger than the token of any earlier owner of this shard. Tokens of two shards are not comparable.
          minimum: 1
          exclusiveMaximum: 9007199254740992
        validForMs:
          type: integer
          format: int64
          minimum: 0
          description: How long no other pod can own this shard, unless you give it up or your pod terminates first. At most 10000.
        shardSelector:
          type: string
          description: |
            A selector that limits a Kubernetes list or watch request to this shard's part of the objects, if the API server supports shard selectors. The selectors of
            all shards cover each object exactly once.
    Here:
      type: object
      additionalProperties: true
      required: [lock, here, holder]
      properties:
        lock: {type: string}
        here:
          type: boolean
          description: Whether a pod of this cluster holds the lock.
        cluster:
          type: string
          description: The cluster of this pod. Absent unless clusters share the lock.
        holder:
          oneOf:
            - $ref: "#/components/schemas/Holder"
            - type: "null"
          description: null if no pod holds the lock, or if too few Redis nodes vote.
    Slot:
      type: integer
      format: int64
      minimum: 0
      description: |
        Which of several holders you are, from 0 to `holders` - 1. Absent if the lock has one holder. Other pods hold other slots at
        the same time. Tokens of two slots are not comparable.
    Holder:
      type: object
      additionalProperties: true
      required: [pod, since]
      properties:
        pod: {type: string}
        cluster:
          type: string
          description: The cluster of that pod. Absent unless clusters share the lock. Pods of two clusters may have the same name.
        since:
          type: [string, "null"]
          format: date-time
    Quorum:
      type: object
      additionalProperties: true
      required: [nodes, reachable, needed]
      properties:
        nodes: {type: integer, format: int64, minimum: 1}
        reachable: {type: integer, format: int64, minimum: 0}
        needed: {type: integer, format: int64, minimum: 1}
    AcquiredKey:
      type: object
      additionalProperties: true
      required: [leaseId, fencingToken, validForMs, waitedMs]
      properties:
        leaseId:
          type: string
          pattern: "^[A-Za-z0-9_-]{22}$"
          description: The id to renew and release the key. Keep it secret.
        fencingToken:
          type: integer
          format: int64
          description: Larger than the token of any earlier holder of this key.
          minimum: 1
          exclusiveMaximum: 9007199254740992
        validForMs:
          type: integer
          format: int64
          minimum: 0
          description: How long no other caller can hold the key, or your slot of it. Your deadline is the time at which you sent the request, plus `waitedMs`, plus `validForMs`.
        waitedMs:
          type: integer
          format: int64
          minimum: 0
          description: How long this call has waited.
        slot: {$ref: "#/components/schemas/Slot"}
        maxHoldMs:
          type: integer
          format: int64
          description: The lock's `maxHold`. Absent if the lock has none.
        ending: {$ref: "#/components/schemas/Ending"}
    AcquiredKeys:
      type: object
      additionalProperties: true
      required: [leaseId, fencingTokens, validForMs, waitedMs]
      properties:
        leaseId: {type: string}
        fencingTokens:
          type: object
          additionalProperties: {type: integer, format: int64}
          description: The token of each key. A key of more than 256 characters appears under its hashed name, which begins with `sha256:`. Tokens of two keys are not comparable.
        validForMs:
          type: integer
          format: int64
          description: The shortest validity of all keys.
        waitedMs: {type: integer, format: int64}
        fencingToken:
          type: integer
          format: int64
          description: The token, if you requested one key.
        slot: {$ref: "#/components/schemas/Slot"}
        maxHoldMs:
          type: integer
          format: int64
          description: The lock's `maxHold`. Absent if the lock has none, or if the lease has several keys.
        ending: {$ref: "#/components/schemas/Ending"}
    KeyState:
      type: object
      additionalProperties: true
      required: [lock, key, held, holder, fencingToken, keptForMs]
      properties:
        lock: {type: string}
        key: {type: string}
        held:
          type: boolean
          description: Whether any pod holds the key.
        holder:
          oneOf:
            - $ref: "#/components/schemas/Holder"
            - type: "null"
        fencingToken:
          type: [integer, "null"]
          format: int64
          description: The holder's token. null without a holder, or if the token is not known for certain.
          minimum: 1
          exclusiveMaximum: 9007199254740992
        keptForMs:
          type: integer
          format: int64
          minimum: 0
          description: How long no pod can acquire the key, because its last holder released it with `keepFor`.
        pinId:
          type: string
          description: Present if the holder has [pinned the key](guarantees.md#pinned-keys).
        slots:
          type: array
          items: {$ref: "#/components/schemas/KeySlot"}
          description: The state of each slot. Absent if the lock has only one holder for each key.
    KeySlot:
      type: object
      additionalProperties: true
      required: [held, holder, fencingToken, keptForMs]
      properties:
        held: {type: boolean}
        holder:
          oneOf:
            - $ref: "#/components/schemas/Holder"
            - type: "null"
        fencingToken:
          type: [integer, "null"]
          format: int64
          minimum: 1
          exclusiveMaximum: 9007199254740992
        keptForMs: {type: integer, format: int64, minimum: 0}
    Lease:
      type: object
      additionalProperties: true
      required: [leaseId, lock, key, held, fencingToken, validForMs, autoRenew, since]
      properties:
        leaseId: {type: string}
        lock: {type: string}
        key: {type: string}
        held: {type: boolean}
        fencingToken:
          type: [integer, "null"]
          format: int64
          minimum: 1
          exclusiveMaximum: 9007199254740992
        validForMs: {type: integer, format: int64, minimum: 0}
        autoRenew: {type: boolean}
        since: {type: string, format: date-time}
        slot: {$ref: "#/components/schemas/Slot"}
        reason: {$ref: "#/components/schemas/Ending"}
        ending: {$ref: "#/components/schemas/Ending"}
    LeaseOfKeys:
      type: object
      additionalProperties: true
      required: [leaseId, lock, held, fencingTokens, validForMs, autoRenew, since]
      properties:
        leaseId: {type: string}
        lock: {type: string}
        held: {type: boolean}
        fencingTokens: {type: object, additionalProperties: {type: integer, format: int64}}
        fencingToken:
          type: integer
          format: int64
          description: The token, if you requested one key.
        validForMs: {type: integer, format: int64, minimum: 0}
        autoRenew: {type: boolean}
        since: {type: string, format: date-time}
        renewed:
          type: boolean
          description: Whether the renewal succeeded. Present only in the response to `renew`.
        slot: {$ref: "#/components/schemas/Slot"}
        maxHoldMs:
          type: integer
          format: int64
          description: The lock's `maxHold`. Absent if the lock has none, or if the lease has several keys.
        ending: {$ref: "#/components/schemas/Ending"}
    HeldKeys:
      type: object
      additionalProperties: true
      required: [leases]
      properties:
        leases:
          type: array
          items: {$ref: "#/components/schemas/HeldKey"}
        waiting:
          type: array
          items: {$ref: "#/components/schemas/WaitingKey"}
    WaitingKey:
      type: object
      additionalProperties: true
      required: [lock, key, calls, blockedForMs]
      properties:
        lock: {type: string}
        key: {type: string}
        calls:
          type: integer
          format: int64
          description: How many requests wait for the key in this sidecar. A key stays in the list for a minute after the last one has timed out.
        blockedForMs:
          type: integer
          format: int64
          description: For how long requests with a `wait` have been waiting or timing out without the key getting a new holder.
    HeldKey:
      type: object
      additionalProperties: true
      required: [lock, key, fencingToken, validForMs, since]
      properties:
        lock: {type: string}
        key: {type: string}
        fencingToken: {type: integer, format: int64}
        validForMs:
          type: integer
          format: int64
          minimum: 0
          description: How long the lease lasts without a renewal. A hand-over may end it sooner.
        since: {type: string, format: date-time}
        slot: {$ref: "#/components/schemas/Slot"}
        ending: {$ref: "#/components/schemas/Ending"}
    RenewedLease:
      type: object
      additionalProperties: true
      required: [leaseId, lock, key, held, fencingToken, validForMs, autoRenew, since, renewed]
      properties:
        leaseId: {type: string}
        lock: {type: string}
        key: {type: string}
        held: {type: boolean}
        fencingToken: {type: integer, format: int64}
        validForMs: {type: integer, format: int64, minimum: 0}
        autoRenew: {type: boolean}
        since: {type: string, format: date-time}
        slot: {$ref: "#/components/schemas/Slot"}
        renewed: {type: boolean}
        maxHoldMs:
          type: integer
          format: int64
          description: The lock's `maxHold`. Absent if the lock has none.
        ending: {$ref: "#/components/schemas/Ending"}
    Ending:
      type: string
      enum: [released, expired, lost, max-hold, revoked, fewer-holders, abandoned, stopped, restarted]
      description: |
        As `reason`, why you do not hold the key any more. As `ending`, why the validity in this response is the last that the lease gets.
        `revoked`: a person ended the lease. `expired`: the application did not renew the key in time. `lost`: too few Redis nodes renewed it.
        `restarted`: the sidecar restarted, and either you had acquired the key with `hold`, or you did not use its `leaseId` in time.
    LeaderName:
      type: object
      additionalProperties: true
      required: [name, last_update]
      properties:
        name:
          type: string
          description: The holder's pod, or `<pod>.<cluster>` if it runs in another cluster. Empty if no holder is known.
        last_update:
          type: string
          format: date-time
          description: When this sidecar saw the name change.
    Problem:
      type: object
      description: An error response in the format of RFC 9457.
      additionalProperties: true
      required: [type, title, status, detail]
      properties:
        type: {type: string}
        title: {type: string}
        status: {type: integer, format: int64}
        detail: {type: string, description: A human-readable explanation. Its wording may change.}
        code:
          type: string
          enum: [NoSuchPath, LockHasShards]
          description: |
            Present if the status code alone does not identify the cause. `NoSuchPath`: this version has no such route.
            `LockHasShards`: the call does not support locks of mode Shards.
    Gone:
      type: object
      additionalProperties: true
      required: [type, title, status, detail]
      properties:
        type: {type: string}
        title: {type: string}
        status: {type: integer, format: int64}
        detail: {type: string}
        reason: {$ref: "#/components/schemas/Ending"}
    KeyHeld:
      type: object
      additionalProperties: true
      required: [type, title, status, detail, holder, retryAfterMs]
      properties:
        type: {type: string}
        title: {type: string}
        status: {type: integer, format: int64}
        detail: {type: string}
        holder:
          oneOf:
            - $ref: "#/components/schemas/Holder"
            - type: "null"
        lock: {type: string}
        key:
          type: string
          description: The key that was refused.
        retryAfterMs:
          type: integer
          format: int64
          minimum: 1
          description: How long the key stays held if the holder crashes now.
        keptForMs:
          type: integer
          format: int64
          minimum: 0
          description: Only if the last holder released the key with `keepFor`. How long no pod can acquire it.
    DaprProblem:
      type: object
      additionalProperties: true
      required: [type, title, status, detail, errorCode, message]
      properties:
        type: {type: string}
        title: {type: string}
        status: {type: integer, format: int64}
        detail: {type: string}
        errorCode: {type: string, enum: [ERR_LOCK_STORE_NOT_FOUND, ERR_MALFORMED_REQUEST, ERR_TRY_LOCK]}
        message: {type: string}
