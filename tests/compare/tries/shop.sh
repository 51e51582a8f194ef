python3 shop.py &
until curl -sf -X POST localhost:7001/cart; do sleep 0.1; done
wait
