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
