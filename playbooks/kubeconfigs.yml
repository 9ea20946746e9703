# Writes the kubeconfigs on the servers and on the control node, after the cluster has got other CAs or certificates.

- name: kubectl on the servers
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: kubectl for the login user
      k3s_user_kubectl:

- name: kubectl on this machine
  import_playbook: kubeconfig.yml
