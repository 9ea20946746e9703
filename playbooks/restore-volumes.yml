# `fleet backup restore`, once the machines have joined.

- name: Local volumes
  hosts: "{{ lookup('input', 'speaker') }}"
  gather_facts: false
  become: true
  strategy: linear
  steps:
    - name: Put back the volumes of one pod after the other
      k3s_volumes_refilled:
        volume: "{{ item }}"
      loop: "{{ lookup('input', 'refilled_volumes') }}"
