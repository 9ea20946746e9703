# One node reaches the others at their present addresses.

- name: Names of all nodes in /etc/hosts
  k3s_hosts:
- name: Route to the service network
  k3s_service_route:
- name: Firewall
  k3s_firewall:
    api_clients: "{{ lookup('setting', 'firewall_api_clients') }}"
