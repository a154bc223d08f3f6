<?php

/**
 * A payment endpoint. Create the table onceward_effects and `payments (id SERIAL, cents INT)`, then run:
 *
 *   DATABASE='pgsql:host=localhost;dbname=shop;user=shop' php -S 127.0.0.1:8080 examples/php/pay.php
 *   curl -H 'Idempotency-Key: payment-17' --json '{"cents":100}' http://127.0.0.1:8080
 */

declare(strict_types=1);

require __DIR__ . '/once.php';

$user = 'user-1'; // Take it from the session, so that one user cannot replay another's receipt.
$key = $_SERVER['HTTP_IDEMPOTENCY_KEY'] ?? '';
$body = file_get_contents('php://input');
$cents = json_decode($body, true)['cents'] ?? null;

$pay = function (PDO $db) use ($cents): array {
    if ($cents > 10_000) {
        throw new DomainException('The card was declined.');
    }
    $insert = $db->prepare('INSERT INTO payments (cents) VALUES (?) RETURNING id');
    $insert->execute([$cents]);
    return ['receipt' => $insert->fetchColumn()];
};

$response = preg_match('/^[!-~]{1,255}$/D', $key) && is_int($cents)
    ? Onceward\once(new PDO(getenv('DATABASE')), 'pay', "$user:$key", $body, $pay)
    : Onceward\problem(400, 'Send an Idempotency-Key of up to 255 ASCII characters, and {"cents": a number}.');

http_response_code($response['status']);
header('Content-Type: application/json');
if (isset($response['retryAfter'])) {
    header("Retry-After: {$response['retryAfter']}");
}
echo $response['body'];
