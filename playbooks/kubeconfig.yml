# The cluster's context in the kubeconfig of the control node.

- name: kubectl on this machine
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Merge the kubeconfig
      k3s_kubeconfig:
      run_once: true
      tags: kubeconfig
