# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash

# Writes apt.conf and private package lists into the working directory. The sources of this machine stay as they are.
use_debian_suite() { # use_debian_suite SUITE
	local mirror
	# shellcheck disable=SC2016 # apt expands it
	mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep -v security | sed -n 1p)
	mkdir -p lists/partial
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $1 main" >sources.list
	cat >apt.conf <<-END
		Dir::Etc::sourcelist "$PWD/sources.list"; Dir::Etc::sourceparts "-"; Dir::State::lists "$PWD/lists";
		Dir::State::status "/dev/null"; Dir::Cache "$PWD"; Acquire::Languages "none"; APT::Sandbox::User "root";
	END
	apt-get -c apt.conf -qq update
}
