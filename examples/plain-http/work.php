<?php

// Stands for your application. Pass $timeout on to each query and request.

declare(strict_types=1);

function charge(string $order, int $token, float $timeout): void
{
    echo "charged $order with token $token\n";
}

function ship(string $order, int $token, float $timeout): void
{
    echo "shipped $order with token $token\n";
}
