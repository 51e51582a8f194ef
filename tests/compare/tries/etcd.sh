# An election begins after 0.7 to 1.4 s.
peers=n1=http://127.0.0.1:8001,n2=http://127.0.0.1:8002,n3=http://127.0.0.1:8003
for i in 1 2 3; do
    etcd --name n$i --data-dir data$i --pre-vote --election-timeout 700 \
        --listen-client-urls http://127.0.0.1:700$i --listen-peer-urls http://127.0.0.1:800$i \
        --advertise-client-urls http://127.0.0.1:700$i --initial-cluster $peers \
        --initial-advertise-peer-urls http://127.0.0.1:800$i &
done
wait
