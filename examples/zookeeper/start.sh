#!/bin/bash
# Three ZooKeeper servers. Package: zookeeper. SYNC=no turns forceSync off.
for i in 1 2 3; do
  mkdir -p data/$i; echo $i >data/$i/myid
  cat >zoo$i.cfg <<END
tickTime=2000
initLimit=5
syncLimit=2
dataDir=$PWD/data/$i
clientPort=218$i
admin.enableServer=false
forceSync=${SYNC:-yes}
preAllocSize=1024
server.1=localhost:2881:3881
server.2=localhost:2882:3882
server.3=localhost:2883:3883
END
  java -Xmx96m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp /usr/share/java/zookeeper.jar org.apache.zookeeper.server.quorum.QuorumPeerMain zoo$i.cfg &
done
wait
