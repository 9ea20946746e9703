# Rules, chains and policies, in the network namespace of the node. No rule matches the traffic of the test.
- hosts: all
  gather_facts: false
  ignore_errors: true
  vars:
    rules:
      - {protocol: tcp, destination_port: 6443, source: "!10.9.0.0/16", syn: match, ctstate: NEW, jump: ACCEPT, comment: "it's $(id)"}
      - {protocol: udp, destination_ports: [80, "90:99"], match: [state], ctstate: [NEW, RELATED], reject_with: icmp-port-unreachable}
      - {protocol: tcp, tcp_flags: {flags: ALL, flags_set: [ACK, RST]}, src_range: 10.9.0.1-10.9.0.9, limit: 2/second, limit_burst: 20, jump: DROP, action: insert}
  tasks:
    - {name: chain, iptables: {chain: DEMO, chain_management: true}, register: chain}
    - {name: check mode, iptables: {chain: DEMO, jump: RETURN}, check_mode: true}
    - {name: rules twice, iptables: "{{ item | combine({'chain': 'DEMO'}) }}", loop: "{{ rules + rules }}", register: added}
    - {name: position, iptables: {chain: DEMO, action: insert, rule_num: 2, in_interface: demo+, protocol: icmp, icmp_type: 8, jump: DROP}}
    - {name: delete, iptables: "{{ rules[1] | combine({'chain': 'DEMO', 'state': 'absent'}) }}"}
    - {name: wrong rule, iptables: {chain: DEMO, destination_port: 22, jump: ACCEPT}}
    - {name: policy, iptables: {chain: FORWARD, policy: DROP}}
    - {name: policy again, iptables: {chain: FORWARD, policy: DROP}, register: policy}
    - {name: nat, iptables: {table: nat, chain: POSTROUTING, out_interface: demo0, jump: SNAT, to_source: 10.9.0.1}}
    - {name: list, shell: iptables -S FORWARD; iptables -S DEMO; iptables -t nat -S POSTROUTING | grep demo0, register: listed}
    - {name: flush, iptables: {chain: DEMO, flush: true}, register: flushed}
    - {name: delete the chain, iptables: {chain: DEMO, chain_management: true, state: absent}}
    - {name: rule of a missing chain, iptables: {chain: DEMO, jump: RETURN, state: absent}}
    - {name: undo, shell: iptables -P FORWARD ACCEPT; iptables -t nat -D POSTROUTING -o demo0 -j SNAT --to-source 10.9.0.1}
    - {name: results, debug: {msg: "{{ [chain, added.results | map(attribute='rule'), policy, flushed, listed.stdout_lines] | to_json }}"}}
