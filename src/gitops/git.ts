export { git, worktreeRootOf } from '../k3s/checkout/git.ts';
