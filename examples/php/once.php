<?php

/**
 * Runs a PostgreSQL transaction once per key, through onceward's JSON API. See docs/calling.md.
 *
 * Do not use it for an effect outside the database, such as a provider's charge: it retries after any exception, even
 * with HOLD, and so could charge twice. Follow the caller in docs/calling.md for that.
 */

declare(strict_types=1);

namespace Onceward;

/** Calls an RPC. Returns null if the sidecar is unavailable; every call here is safe to retry. */
function call(string $rpc, array $request): ?array
{
    $url = (getenv('ONCEWARD_URL') ?: 'http://127.0.0.1:7602') . "/onceward.v1.IdempotencyService/$rpc";
    $headers = ['Content-Type: application/json', 'Connect-Timeout-Ms: 2000'];
    if (getenv('ONCEWARD_TOKEN')) {
        $headers[] = 'Authorization: Bearer ' . getenv('ONCEWARD_TOKEN');
    }
    $content = json_encode($request, JSON_THROW_ON_ERROR);
    $http = ['method' => 'POST', 'header' => $headers, 'content' => $content, 'timeout' => 3, 'ignore_errors' => true];
    foreach ([0, 100, 500] as $pauseMs) {
        usleep($pauseMs * 1000);
        $text = @file_get_contents($url, false, stream_context_create(['http' => $http]));
        $response = json_decode((string) $text, true);
        if (isset($response['outcome'])) {
            return $response;
        }
        if (in_array($response['code'] ?? '', ['invalid_argument', 'unauthenticated', 'permission_denied'], true)) {
            throw new \LogicException("onceward rejected $rpc: {$response['message']}");
        }
    }
    return null;
}

/**
 * Runs $effect($db) unless it has committed before, and returns ['status' => an HTTP status, 'body' => JSON], with
 * 'retryAfter' in seconds if a retry can help. The effect must write only to $db, and return a value for json_encode.
 * It throws DomainException for a permanent failure, such as a declined card. Give each service its own $namespace.
 */
function once(
    \PDO $db,
    string $operation,
    string $key,
    string $fingerprint,
    callable $effect,
    string $namespace = 'default',
): array {
    $address = ['namespace' => $namespace, 'operation' => $operation, 'stream' => '', 'key' => $key];
    $begun = call('Begin', [
        'address' => $address,
        'fingerprint' => ['payload' => base64_encode($fingerprint)],
        'attemptId' => bin2hex(random_bytes(16)),
        'lapsePolicy' => 'TAKE_OVER', // Safe only because of the effect row, and so is RETRYABLE below.
        'leaseMs' => (int) (getenv('LEASE_MS') ?: 60_000), // PHP cannot renew, so this must outlast the effect.
    ]);
    if (($begun['outcome'] ?? '') !== 'STARTED') {
        return responseWithoutRunning($begun);
    }
    $attempt = ['address' => $address, 'fencingToken' => $begun['attempt']['fencingToken'] ?? '0'];
    $id = hash('sha256', implode(array_map(fn (string $part): string => pack('N', strlen($part)) . $part, $address)));
    try {
        $result = transact($db, $id, $fingerprint, $effect);
    } catch (\Throwable $error) {
        // Even if the commit went through, the next attempt is safe: it finds the row.
        call('Complete', [...$attempt, 'kind' => 'RETRYABLE', 'error' => $error::class]);
        throw $error;
    }
    if ($result === null) {
        call('Release', $attempt);
        return responseWithoutRunning(['outcome' => 'MISMATCH']);
    }
    // If Complete is lost, the attempt after the lease finds the row and stores the same outcome.
    if (str_starts_with($result, 'failed: ')) {
        $reason = substr($result, strlen('failed: '));
        call('Complete', [...$attempt, 'kind' => 'FAILED', 'error' => $reason]);
        return problem(402, $reason);
    }
    $stored = ['body' => base64_encode($result), 'contentType' => 'application/json'];
    call('Complete', [...$attempt, 'kind' => 'SUCCEEDED', 'result' => $stored]);
    return ['status' => 200, 'body' => $result];
}

/** Returns the result in the effect's row, or null if a different request wrote that row. */
function transact(\PDO $db, string $id, string $fingerprint, callable $effect): ?string
{
    $query = function (string $sql, string ...$values) use ($db): mixed {
        $statement = $db->prepare($sql);
        $statement->execute($values);
        return $statement->fetchColumn();
    };
    [$digestId, $digest] = [hash('sha256', "fingerprint:$id"), hash('sha256', $id . $fingerprint)];
    $read = 'SELECT result FROM onceward_effects WHERE id = ?';
    $db->beginTransaction();
    try {
        if (!$query('INSERT INTO onceward_effects (id) VALUES (?) ON CONFLICT DO NOTHING RETURNING id', $id)) {
            return ($query($read, $digestId) ?: $digest) === $digest ? $query($read, $id) : null;
        }
        $db->exec('SAVEPOINT effect');
        try {
            $result = json_encode($effect($db), JSON_THROW_ON_ERROR);
        } catch (\DomainException $failure) {
            $db->exec('ROLLBACK TO SAVEPOINT effect');
            $result = 'failed: ' . $failure->getMessage();
        }
        $upsert = 'INSERT INTO onceward_effects (id, result) VALUES (?, ?), (?, ?) '
            . 'ON CONFLICT (id) DO UPDATE SET result = EXCLUDED.result RETURNING id';
        $query($upsert, $id, $result, $digestId, $digest);
        $db->commit();
        return $result;
    } finally {
        if ($db->inTransaction()) {
            $db->rollBack();
        }
    }
}

function responseWithoutRunning(?array $begun): array
{
    $record = $begun['record'] ?? [];
    $retry = ['retryAfter' => max(1, (int) ceil(($begun['retryAfterMs'] ?? 0) / 1000))];
    return match ($begun['outcome'] ?? null) {
        'REPLAY' => match (true) {
            $record['state'] === 'FAILED' => problem(402, $record['lastError'] ?? ''),
            isset($record['resultOmitted']) => problem(409, 'The request was executed, but its result has expired.'),
            default => ['status' => 200, 'body' => base64_decode($record['result']['body'] ?? '')],
        },
        'IN_PROGRESS', 'BACKING_OFF' => problem(409, 'The first request has not finished.') + $retry,
        'MISMATCH' => problem(422, 'The key was already used for a different request.'),
        null => problem(503, 'The request was not executed.') + $retry,
        default => problem(409, 'The request needs an operator.'),
    };
}

function problem(int $status, string $detail): array
{
    return ['status' => $status, 'body' => json_encode(['detail' => $detail], JSON_THROW_ON_ERROR)];
}
