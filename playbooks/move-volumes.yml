# Moves the local volumes that belong together with `item`. Whatever fails, the move is ended.

- name: Move the volumes
  block:
    - name: Copy the volumes, and bind them to the new node
      k3s_volumes_copied:
        volume: "{{ item }}"
  rescue:
    - import: end-volume-move.yml
- import: end-volume-move.yml
