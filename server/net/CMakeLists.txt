list(APPEND KVORUM_COMMON_NAMES kComplainEveryUs kEvents kReadBytes PieceKind)
kvorum_library(net HEADERS kvorum_node_headers
  SOURCES
    audit_file.cc audit_output.cc disk_reserve.cc
    blocking_client.cc bootstrap_listener.cc busy_beat.cc client_listener.cc clocks.cc connection.cc
    event_file.cc event_loop.cc io_threads.cc listen.cc loading_door.cc
    local_networks.cc log_lines.cc
    outside_calls.cc peer_candidates.cc peer_channel.cc peer_greeting.cc peer_proofs.cc
    peer_codec.cc peer_credentials.cc
    peer_dialled.cc peer_frame.cc peer_heard.cc peer_inbox.cc peer_links.cc
    peer_inquiry.cc peer_place.cc peer_question.cc peer_queue.cc peer_stream.cc reactor.cc
    proxy_header.cc reactor_watch.cc socket_budget.cc socket_options.cc socket_owner.cc
    source_cluster.cc spare_clients.cc
    source_link.cc source_thread.cc startup_loop.cc tls_greeter.cc wal_thread.cc worker_thread.cc
  LINK kvorum_node kvorum_import kvorum_config kvorum_tls kvorum_disk kvorum_metrics kvorum_base
    kvorum_asio spdlog::spdlog)
