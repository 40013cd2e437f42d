-- Fencing tokens in plain SQL, for databases without ON CONFLICT or RETURNING. Words such as :token are parameters.
-- In MySQL and MariaDB, use InnoDB, and VARBINARY(255) for the name, so that the keys "a" and "A" differ.
-- Limit how long a transaction may be idle, and how long it waits for a row. Otherwise a holder that hangs in its
-- transaction blocks all later holders. Run this on each new connection:
--   MariaDB: SET SESSION idle_transaction_timeout = 10, innodb_lock_wait_timeout = 5
--   MySQL:   SET SESSION wait_timeout = 60, innodb_lock_wait_timeout = 5 (your pool must drop idle connections sooner)
CREATE TABLE fence_token (
    lock_name VARCHAR(255) NOT NULL PRIMARY KEY,
    token NUMERIC(19) NOT NULL,
    uses NUMERIC(19) NOT NULL
);

-- Run this once for each lock, in its own transaction. Ignore the error if the row exists.
INSERT INTO fence_token (lock_name, token, uses) VALUES (:lock, 0, 0);

-- Run this first in each transaction that writes. Unless it changes one row, roll back.
-- The counter makes it a change even if the token is the same, because MySQL may count only changed rows.
UPDATE fence_token SET token = :token, uses = uses + 1 WHERE lock_name = :lock AND token <= :token;
