import { type ShellScript, sh } from '../../core/shell.ts';

/** Defines `same_content FILE FILE`. Minimal installations of Arch and Fedora have no cmp. */
export const sameContentFunction: ShellScript = sh`same_content() {
  both_sums=$(sha256sum "$1" "$2") && case \${both_sums#* } in *"\${both_sums%% *} "*) ;; *) false ;; esac
}`;
