# `fleet rotate certs`: new certificates and keys for every node, one server at a time, each only after the last is ready and votes
# again; then the agents; then the kubeconfigs, which contain a certificate.

- name: Servers and agents
  hosts: "{{ lookup('setting', 'server_group') }}:{{ lookup('setting', 'agent_group') }}"
  gather_facts: false
  become: true
  strategy: rolling
  vars:
    rollout_in_place: restart k3s with new certificates
  steps:
    - name: Keep the node name
      k3s_host_name:
        before: restart
    # Without its certificate an agent needs its token.
    - name: Bootstrap token of an agent
      k3s_agent_token:
    - name: New certificates
      k3s_certificates:
    - name: kubectl for the login user
      when: inventory_hostname in (groups[lookup('setting', 'server_group')] | default([]))
      k3s_user_kubectl:

- name: kubectl on this machine
  import_playbook: kubeconfig.yml
