# With `airgap_dir`, before anything is uploaded.

- name: Check that the folder has the files for every node
  k3s_airgap:
    allow_reboot: "{{ lookup('setting', 'allow_reboot') }}"
  when: airgap_dir | default('', true) | string | length > 0
