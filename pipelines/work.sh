stop() { printf '<!-- fleet plan -->\n%s\n' "$1" | tee comment.md; exit 1; }
commit=$(printf '%s\n' "$ASKED" | tr -d '\r' | sed -n -E '1s/^fleet (plan|up) ([0-9a-f]{40})$/\2/p')
[ -n "$commit" ] || stop 'Write `fleet plan` or `fleet up`, and all 40 characters of the commit.'
why='' unplanned=''
# The previous commit is all zeros in a run by hand or a first push, and gone after a forced push: then all clusters are planned.
git cat-file -e "$SINCE^{commit}" 2> /dev/null || SINCE=''

if [ "${ASKED#fleet up}" != "$ASKED" ]; then
  if git fetch --quiet origin "+refs/fleet/plan-$commit:refs/tags/plan-$commit" &&
    [ "$(git verify-tag --format='%(tag)' "plan-$commit")" = "plan-$commit" ]; then
    git cat-file blob "plan-$commit" > plan.json
    code=0
    fleet up plan.json --refuse-older-commit --private-key "$FLEET_SSH_KEY" || code=$?
    [ "$code" != 0 ] || git push --quiet origin ":refs/fleet/plan-$commit"
    [ "$code" = 4 ] || exit "$code"
    why="Nothing was changed, because the approved plan is stale: the job's log says why. "
  else
    why='Nothing was changed, because no plan of this change was approved. ' unplanned=yes
  fi
  commit=$(git rev-parse HEAD)
fi

next="A maintainer runs this plan with \`fleet up $commit\`."
# What the commit changes once it is merged. Commits of forks are on no branch of this repository.
git fetch --quiet origin '+refs/heads/*:refs/remotes/origin/*'
if ! git merge-base --is-ancestor "$commit" HEAD; then
  [ -n "$(git branch --remotes --contains "$commit")" ] || stop "No branch of this repository has the commit $commit."
  SINCE=$(git rev-parse HEAD) next='The merge runs this plan.'
  git merge --quiet --no-edit "$commit" || stop "The commit $commit has conflicts with the default branch."
  install -D -m 600 known_hosts ~/.ssh/known_hosts
fi
code=0
# The kubeconfig of this machine is gone after the job.
fleet plan --all ${SINCE:+--since "$SINCE"} --skip-tags kubeconfig --private-key "$FLEET_SSH_KEY" \
  --out plan.json --output markdown > comment.md || code=$?
[ "$code" = 0 ] || [ "$code" = 2 ] || exit "$code"
if [ "$code$unplanned" = 0yes ]; then rm comment.md; exit; fi   # a merge that concerns no cluster
git tag --sign --force --message "$commit" "plan-$commit" "$(git hash-object -w plan.json)"
git push --quiet --force origin "refs/tags/plan-$commit:refs/fleet/plan-$commit"
printf '\nPlanned: %s. %s\n' "$commit" "$why$next" >> comment.md
cat comment.md   # a push without a pull request gets no comment
# After a merge, the job fails until somebody has approved the new plan
[ "${ASKED#fleet up}" = "$ASKED" ] || exit "$code"
