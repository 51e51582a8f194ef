# The client speaks AMQP 0-9-1 in Erlang, which every installation of RabbitMQ has. It publishes
# persistent messages to a durable queue and waits for the confirmation. It acknowledges a message
# only after receiving it, so a message may arrive twice, but must not be lost.
name: RabbitMQ
port: [--listeners.tcp.default, $RABBITMQ_NODE_PORT, $RABBITMQ_NODE_PORT_NUMBER@bitnami, 5672]
login:
  # The database is the virtual host.
  - {user: $RABBITMQ_DEFAULT_USER, password: $RABBITMQ_DEFAULT_PASS,
     database: $RABBITMQ_DEFAULT_VHOST}
  - {user: $RABBITMQ_DEFAULT_USER, password: $RABBITMQ_DEFAULT_PASS}
  - {user: guest, password: $RABBITMQ_DEFAULT_PASS}
  - {user: $RABBITMQ_DEFAULT_USER, password: guest}
  - {user: --default_user, password: --default_pass, database: --default_vhost}
  - {user: --default_user, password: --default_pass}
  - {user: $RABBITMQ_USERNAME, password: $RABBITMQ_PASSWORD, database: $RABBITMQ_VHOST,
     if: $BITNAMI_APP_NAME}
  - {user: $RABBITMQ_USERNAME, password: $RABBITMQ_PASSWORD, if: $BITNAMI_APP_NAME}
  - {user: user, password: $RABBITMQ_PASSWORD, if: $BITNAMI_APP_NAME}
  - {user: guest, password: guest, database: $RABBITMQ_DEFAULT_VHOST}
  - {user: guest, password: guest}
client:
  on_node: true
  answers: [ready, setup]
  command: >-
    erl +S 1 +SDio 1 +sbwt none +Q 1024 +fnl -boot no_dot_erlang -noshell -eval
    '{ok, Tokens, _} = erl_scan:string(os:getenv("AMQP") ++ os:getenv("PROGRAM")),
    {ok, Program} = erl_parse:parse_exprs(Tokens), erl_eval:exprs(Program, []).'
  environment:
    QUEUE_TYPE: quorum
    HOST: "{address}"
    PORT: "{port.client}"
    ERL_CRASH_DUMP_SECONDS: "0"
    AMQP: |
      Variable = fun(Name, Default) -> list_to_binary(os:getenv(Name, Default)) end,
      Short = fun(Text) -> [iolist_size(Text), Text] end,
      Long = fun(Text) -> [<<(iolist_size(Text)):32>>, Text] end,
      Frame = fun(Type, Channel, Payload) -> [Type, <<Channel:16>>, Long(Payload), 206] end,
      % The methods of the class connection use channel 0, and all others channel 1.
      Method = fun(10, Id, Fields) -> Frame(1, 0, [<<10:16, Id:16>>, Fields]);
                  (Class, Id, Fields) -> Frame(1, 1, [<<Class:16, Id:16>>, Fields]) end,
      Check = fun(ok) -> ok;
                 ({ok, Result}) -> Result;
                 ({error, Why}) -> throw(["the connection failed: ", inet:format_error(Why)]) end,
      Receive = fun(Socket) ->
        <<Type, _:16, Size:32>> = Check(gen_tcp:recv(Socket, 7)),
        case {Type, Check(gen_tcp:recv(Socket, Size + 1))} of
          {1, <<Id:32, _:16, Length, Why:Length/binary, _/binary>>}
            when Id == 10 bsl 16 + 50; Id == 20 bsl 16 + 40 -> throw(Why); % the methods close
          {_, <<Payload:Size/binary, 206>>} -> Payload
        end end,
      Call = fun(Socket, Frames) -> Check(gen_tcp:send(Socket, Frames)), Receive(Socket) end,
      % By default, RabbitMQ admits its first user only on loopback.
      Connect = fun() ->
        Host = os:getenv("HOST"),
        Try = fun(To) ->
          gen_tcp:connect(To, list_to_integer(os:getenv("PORT")),
                          [binary, {active, false}, {nodelay, true}]) end,
        case lists:prefix("127.", Host) orelse Try({127, 0, 0, 1}) of
          {ok, Local} -> Local;
          _ -> Check(Try(element(2, inet:parse_address(Host))))
        end end,
      LogIn = fun(Socket) ->
        Call(Socket, <<"AMQP", 0, 0, 9, 1>>),
        Reasons = Long([Short("authentication_failure_close"), $t, 1]),
        Login = [0, Variable("SEVER_USER", "guest"), 0, Variable("SEVER_PASSWORD", "guest")],
        <<10:16, 30:16, Limits:6/binary, _/binary>> =
          Call(Socket, Method(10, 11, [Long([Short("capabilities"), $F, Reasons]), Short("PLAIN"),
                                       Long(Login), Short("en_US")])),
        Call(Socket, [Method(10, 31, [Limits, 0, 0]), % tune-ok, without heartbeats
                      Method(10, 40, [Short(Variable("SEVER_DATABASE", "/")), 0, 0])]), % open
        Call(Socket, Method(20, 10, [0])), % channel.open
        Call(Socket, Method(85, 10, [0])) % confirm.select
      end,
    PROGRAM: |
      Queue = Short("sever"),
      Perform = fun
        ("ready", Socket, _) ->
          Call(Socket, Method(60, 10, <<0:56>>)), ""; % basic.qos
        ("setup", Socket, _) ->
          Type = Long([Short("x-queue-type"), $S, Long(Variable("QUEUE_TYPE", ""))]),
          Call(Socket, Method(50, 10, [0, 0, Queue, 2, Type])), ""; % queue.declare, durable
        ("enqueue", Socket, Value) ->
          Persistent = <<60:16, 0:16, (length(Value)):64, 16#1000:16, 2>>,
          case Call(Socket, [Method(60, 40, [0, 0, Short(""), Queue, 1]), % publish, mandatory
                             Frame(2, 1, Persistent), Frame(3, 1, Value)]) of
            <<60:16, 80:16, _/binary>> -> "";
            <<60:16, 50:16, _/binary>> -> put(code, "11"), throw("the message has no route");
            <<60:16, 120:16, _/binary>> -> throw("the broker did not confirm the message")
          end;
        ("dequeue", Socket, _) ->
          case Call(Socket, Method(60, 70, [0, 0, Queue, 0])) of % basic.get
            <<60:16, 72:16, _/binary>> -> ",\"value\":null";
            <<60:16, 71:16, Tag:8/binary, _/binary>> ->
              _Header = Receive(Socket),
              Body = Receive(Socket),
              Check(gen_tcp:send(Socket, Method(60, 80, [Tag, 0]))), % basic.ack
              [",\"value\":", Body]
          end
      end,
      Close = fun() -> is_port(get(socket)) andalso gen_tcp:close(erase(socket)) end,
      % Until the request is sent, an error has the code 11, which says that it had no effect.
      Answer = fun("init", _) -> "\"init_ok\"";
                  (Type, Value) ->
        put(code, "11"),
        try
          is_port(get(socket)) andalso gen_tcp:recv(get(socket), 0, 0) == {error, timeout} orelse
            begin Close(), put(socket, Connect()), LogIn(get(socket)) end,
          put(code, "0"),
          [$", Type, "_ok\"", Perform(Type, get(socket), Value)]
        catch throw:Why ->
          Close(),
          ["\"error\",\"code\":", get(code), ",\"text\":\"",
           re:replace(Why, "[^ -~]|[\"\\\\]", "?", [global]), $"]
        end end,
      Serve = fun Loop(eof) -> halt();
                  Loop(Line) ->
        Field = fun(Key) ->
          case re:run(Line, [$", Key, "\": *\"?([-.\\w]*)"], [{capture, [1], list}]) of
            {match, [Text]} -> Text;
            nomatch -> ""
          end end,
        io:put_chars(["{\"src\":\"", Field("dest"), "\",\"dest\":\"", Field("src"),
                      "\",\"body\":{\"in_reply_to\":", Field("msg_id"), ",\"type\":",
                      Answer(Field("type"), Field("value")), "} }\n"]),
        Loop(io:get_line(""))
      end,
      Serve(io:get_line("")).
workload: {kind: queue, clients: 3, rate: 20, timeout: 10s, mix: {enqueue: 60, dequeue: 40}}
advice: >-
  A quorum queue usually loses messages because a node came back without its data, for example under
  another host name. A classic queue can also lose them in a power loss or a network partition.
detect:
  images: [rabbitmq]
  programs: [rabbitmq-server]
  joins: [--cluster_formation.classic_config.nodes.1, $RABBITMQ_CLUSTER_NODE_NAME]
