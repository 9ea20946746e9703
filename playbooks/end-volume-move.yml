# Finishes or undoes the open move of volumes, and fails if it stays open. Only the pods can show which, so a plan has its present state.

- name: Wait for the pods on the new copy
  k3s_volume_move: { stage: await }
  run_once: true
- name: Withdraw a copy on which no pod has started
  k3s_volume_move: { stage: withdraw }
  run_once: true
  register: withdrawn
  when: not ansible_check_mode
- name: End the move of volumes
  k3s_volume_move: { stage: end }
  run_once: true
- name: Report the move
  k3s_volume_move:
    stage: report
    volume: "{{ item | default('') }}"
    reason: "{{ withdrawn.reason | default('') }}"
  run_once: true
  when: not ansible_check_mode
