#!/bin/bash
# Places orders, retries each until it is confirmed, and checks that the earlier ones still exist.
place() {
    exec 3<>/dev/tcp/app/8080
    printf 'GET /cgi-bin/order?%d HTTP/1.0\r\n\r\n' "$1" >&3
    timeout 5 grep ^stored <&3
}
for order in {1..20}; do
    until reply=$(place "$order"); do
        ((++retries < 60)) || exit 1
        echo "Order $order is retried."
        sleep 0.2
    done
    [ "$reply" = "stored $order" ] || { echo "Confirmed orders were lost: $reply of $order."; exit 1; }
    sleep 0.1
done
echo 'All orders are stored.'
