# After a start of k3s, which may have renewed the admin certificate: updates it in the kubeconfigs that fleet wrote.

- name: Kubeconfigs
  hosts: "{{ lookup('setting', 'server_group') }}"
  gather_facts: false
  become: true
  strategy: free
  steps:
    - name: Certificate of the login user
      k3s_renewed_user_kubectl:
    - name: Certificate on this machine
      k3s_renewed_kubeconfig:
      run_once: true
      tags: kubeconfig
