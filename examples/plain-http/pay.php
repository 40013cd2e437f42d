<?php

// Updates an order in two steps while holding its key: php pay.php ORDER

declare(strict_types=1);

require __DIR__ . '/work.php';

/** Calls the sidecar, and throws unless the status is 2xx. */
function post(string $path, array $body = [], int $seconds = 5): array
{
    $text = file_get_contents(getenv('HOLDFAST_URL') . $path, false, stream_context_create(['http' => [
        'method' => 'POST',
        'header' => 'Content-Type: application/json',
        'content' => json_encode((object) $body, JSON_THROW_ON_ERROR),
        'timeout' => $seconds,
        'ignore_errors' => true, // Returns the body of an error, which says what to do.
    ]]));
    if ($text === false || !preg_match('~^HTTP/\S+ 2~', $http_response_header[0])) {
        throw new RuntimeException($text ?: 'the sidecar did not respond');
    }
    return json_decode($text ?: '{}', true, flags: JSON_THROW_ON_ERROR);
}

/** Waits for the key, calls $work with a function that runs one step, and releases the key. */
function withKey(string $lock, string $key, callable $work): mixed
{
    // This request has no timeout, because taking over from a dead holder can take longer than the wait.
    $acquired = post("/v1/locks/$lock/acquire", ['keys' => [$key], 'wait' => '10s'], seconds: -1);
    $lease = "/v1/leases/{$acquired['leaseId']}";
    try {
        return $work(fn (callable $action) => step($lease, current($acquired['fencingTokens']), $action));
    } finally {
        try {
            post("$lease/release");
        } catch (Exception $error) {
            error_log("the release failed, so the lease will expire: {$error->getMessage()}");
        }
    }
}

/** Renews the lease, and calls $action with the token and its timeout in seconds. PHP cannot interrupt the action. */
function step(string $lease, int $token, callable $action): mixed
{
    $deadline = hrtime(true) / 1e9;
    $deadline += post("$lease/renew")['validForMs'] / 1000;
    $seconds = $deadline - hrtime(true) / 1e9 - 0.5;
    if ($seconds <= 0) {
        throw new RuntimeException('too little of the lease is left');
    }
    $result = $action($token, $seconds);
    if (hrtime(true) / 1e9 > $deadline) {
        throw new RuntimeException('the step outlasted the lease');
    }
    return $result;
}

$order = $argv[1];
withKey('orders', $order, function (callable $step) use ($order): void {
    if (extension_loaded('pcntl')) {
        pcntl_signal(SIGTERM, SIG_IGN); // The work finishes during a shutdown.
    }
    $step(fn (int $token, float $seconds) => reserve($order, $token, timeout: $seconds));
    $step(fn (int $token, float $seconds) => markPaid($order, $token, timeout: $seconds));
});
