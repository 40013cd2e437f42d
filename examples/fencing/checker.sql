-- Fencing tokens in SQL, for PostgreSQL, and SQLite 3.35 or later. Words such as :token are parameters for your driver.

-- In PostgreSQL, begin each transaction with these limits. Without them, a holder that hangs in its transaction keeps
-- the token's row locked, and all later holders wait for that row.
SET LOCAL idle_in_transaction_session_timeout = '10s';
SET LOCAL lock_timeout = '5s';

-- To guard a single row, store the token of its last writer in it.
CREATE TABLE report (id TEXT PRIMARY KEY, body TEXT NOT NULL, token BIGINT NOT NULL);

-- If this returns no row, a newer holder has written. Stop your work.
UPDATE report SET body = :body, token = :token
WHERE id = :id AND token <= :token
RETURNING token;

-- To guard several tables, store the greatest token of each lock here.
CREATE TABLE fence (lock TEXT PRIMARY KEY, token BIGINT NOT NULL);

-- Run this before the other queries of each transaction that writes. If it returns no row, roll back.
-- Other transactions of the same lock wait here until COMMIT. Your lease can end during that wait, so check it afterwards.
INSERT INTO fence (lock, token) VALUES (:lock, :token)
ON CONFLICT (lock) DO UPDATE SET token = excluded.token WHERE fence.token <= excluded.token
RETURNING token;
