<?php

// Payment services with their keys in Redis and their effects in PostgreSQL. PATTERN selects how they deduplicate.

declare(strict_types=1);

function redis(string $command): ?string
{
    static $socket;
    $socket ??= stream_socket_client('tcp://127.0.0.1:' . getenv('DRILL_PORT_REDIS'));
    fwrite($socket, "$command\r\n");
    $line = fgets($socket) ?: throw new RuntimeException('Redis closed the connection');
    if ($line === "$-1\r\n") {
        return null;
    }
    return trim($line[0] === '$' ? fgets($socket) : substr($line, 1));
}

function pay(string $key): void
{
    $db = new PDO('pgsql:sslmode=disable;gssencmode=disable');
    usleep(20_000);
    $db->exec('INSERT INTO drill_payments VALUES (' . $db->quote($key) . ', 100)');
}

function handle(string $key): int
{
    switch (getenv('PATTERN')) {
        case 'get-set':
            if (redis("GET $key") === null) {
                pay($key);
                redis("SET $key done");
            }
            return 200;
        case 'set-nx':
            if (redis("SET $key done NX") !== null) {
                pay($key);
            }
            return 200;
        case 'workers':
            // Each worker connects at its first request, and keeps that connection.
            $db = new PDO('pgsql:sslmode=disable;gssencmode=disable', options: [PDO::ATTR_PERSISTENT => true]);
            if ($db->exec('INSERT INTO unique_payments VALUES (' . $db->quote($key) . ') ON CONFLICT DO NOTHING')) {
                $db->exec('INSERT INTO drill_payments VALUES (' . $db->quote($key) . ', 100)');
            }
            return 200;
        case 'lock':
            if (redis("SET lock:$key 1 NX EX " . (getenv('LOCK_SECONDS') ?: 5)) === null) {
                return redis("GET $key") === null ? 409 : 200;
            }
            if (redis("GET $key") === null) {
                pay($key);
                redis("SET $key done");
            }
            return 200;
        default:
            if (redis("SET $key running NX") === null) {
                return redis("GET $key") === 'done' ? 200 : 409;
            }
            try {
                pay($key);
            } catch (Exception $error) {
                redis("DEL $key");
                throw $error;
            }
            redis("SET $key done");
            return 200;
    }
}

try {
    http_response_code(handle($_SERVER['HTTP_IDEMPOTENCY_KEY']));
} catch (Exception) {
    http_response_code(500);
}
