# What the checks of this folder share. They source it from the repository's root.

# released is the commit of the latest release. What it exports must stay.
released=190346d4932676cf424afc11d86c0f495b9ddbb0
# baseline is the commit of the first release. Lines that it already had are not linted.
baseline=8b7e0f116b9f2b9198cf233ffedd9dd2722b1705

for commit in "$released" "$baseline"; do
	if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
		echo "$0: the released commit $commit is not in this clone, which is likely a shallow one: run git fetch --unshallow" >&2
		exit 1
	fi
done
