peers=r1=127.0.0.1:8001,r2=127.0.0.1:8002,r3=127.0.0.1:8003
for i in 1 2 3; do
    raftkv --id r$i -p 700$i --peer-port 800$i --peers $peers --data data$i &
done
wait
