# The schema of the database, the statements of the sender, and a check that nothing went wrong.
apiVersion: v1
kind: ConfigMap
metadata:
  name: outbox-sql
data:
  # The database image runs this when its volume is empty.
  schema.sql: |
    -- The messages to send.
    CREATE TABLE outbox (
        id       bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
        customer text NOT NULL,
        written  timestamptz NOT NULL DEFAULT clock_timestamp()
    );

    -- Stands for the receiver. The unique key on id is missing on purpose, because verify.sql must be able to find doubles.
    CREATE TABLE sent (
        entry    bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
        id       bigint NOT NULL,
        customer text NOT NULL,
        written  timestamptz NOT NULL,
        shard    int NOT NULL,
        token    bigint NOT NULL,
        pod      text NOT NULL,
        at       timestamptz NOT NULL DEFAULT clock_timestamp()
    );

    -- The greatest token of each shard that has reached this database.
    CREATE TABLE fence (lock text PRIMARY KEY, token bigint NOT NULL);

    -- Without abs, half of all customers would belong to no shard, because hashtext is often negative.
    CREATE FUNCTION shard_of(customer text, answer jsonb) RETURNS int LANGUAGE sql IMMUTABLE AS $$
        SELECT abs(hashtext(customer) % (answer ->> 'of')::int)
    $$;

    -- Call this first in each transaction, with the sidecar's answer. It returns the shards whose tokens are not stale.
    -- Other transactions of these shards wait here until COMMIT.
    CREATE FUNCTION pass_fences(answer jsonb) RETURNS int[] LANGUAGE sql AS $$
        WITH passed AS (
            INSERT INTO fence (lock, token)
            SELECT 'orders#' || shard, "fencingToken"
            FROM jsonb_to_recordset(answer -> 'shards') AS mine (shard int, "fencingToken" bigint) ORDER BY shard
            ON CONFLICT (lock) DO UPDATE SET token = excluded.token WHERE fence.token <= excluded.token
            RETURNING lock)
        SELECT array_agg(split_part(lock, '#', 2)::int) FROM passed
    $$;

    -- Returns the oldest messages of this pod's shards, or NULL. It passes the fences before it reads, so that no older
    -- owner can send after the read.
    CREATE FUNCTION next_batch(answer jsonb) RETURNS jsonb LANGUAGE plpgsql AS $$
    DECLARE mine int[] := pass_fences(answer);
    BEGIN
        RETURN (SELECT jsonb_agg(next)
                FROM (SELECT * FROM outbox WHERE shard_of(customer, answer) = ANY (mine) ORDER BY id LIMIT 500) AS next);
    END $$;

    -- Sends a batch in one transaction and one round trip, so that a stalled client cannot keep the transaction open. It
    -- leaves out each shard that has a newer owner. Returns how many messages it has sent.
    CREATE FUNCTION send(answer jsonb, batch jsonb, by_pod text) RETURNS bigint LANGUAGE plpgsql AS $$
    DECLARE
        mine int[] := pass_fences(answer);
        done bigint;
    BEGIN
        WITH received AS (
            INSERT INTO sent (id, customer, written, shard, token, pod)
            SELECT id, customer, written, shard_of(customer, answer), token, by_pod
            FROM jsonb_populate_recordset(NULL::outbox, batch)
            JOIN fence ON lock = 'orders#' || shard_of(customer, answer)
            WHERE shard_of(customer, answer) = ANY (mine) ORDER BY id
            RETURNING id)
        DELETE FROM outbox WHERE id IN (SELECT id FROM received);
        GET DIAGNOSTICS done = ROW_COUNT;
        RETURN done;
    END $$;
  next.sql: |
    SELECT next_batch(:'answer');
  send.sql: |
    SELECT send(:'answer', :'batch', :'pod');
  # The producer runs this.
  produce.sql: |
    INSERT INTO outbox (customer) SELECT 'customer-' || number FROM generate_series(1, 100) AS number;
  # Each row is an error. The result must be empty.
  verify.sql: |
    SELECT 'sent more than once' AS wrong, 'message ' || id || ' by ' || string_agg(pod, ', ') AS detail
    FROM sent GROUP BY id HAVING count(*) > 1
    UNION ALL
    SELECT 'lost', 'message ' || id
    FROM (SELECT generate_series(1, max(id)) AS id FROM sent EXCEPT SELECT id FROM sent EXCEPT SELECT id FROM outbox) AS missing
    UNION ALL
    SELECT 'out of order', 'message ' || id || ' after ' || before
    FROM (SELECT id, lag(id) OVER (PARTITION BY customer ORDER BY entry) AS before FROM sent) AS ordered WHERE id < before
    UNION ALL
    SELECT 'one token, several pods', 'shard ' || shard || ': ' || string_agg(DISTINCT pod, ', ')
    FROM sent GROUP BY shard, token HAVING count(DISTINCT pod) > 1
    UNION ALL
    SELECT 'a token below an earlier one', 'shard ' || shard || ', entry ' || entry
    FROM (SELECT *, lag(token) OVER (PARTITION BY shard ORDER BY entry) AS before FROM sent) AS ordered WHERE token < before;
