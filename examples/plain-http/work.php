<?php

// Stands for your application's database writes, which check the token. Pass $timeout on to each query.

declare(strict_types=1);

function reserve(string $order, int $token, float $timeout): void
{
    echo 'reserved the stock for ', json_encode($order), " with token $token\n";
}

function markPaid(string $order, int $token, float $timeout): void
{
    echo 'marked ', json_encode($order), " as paid with token $token\n";
}
