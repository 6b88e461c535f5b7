module github.com/quorate/quorate/test/tools/build

go 1.27.0
